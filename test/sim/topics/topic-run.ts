import {
  AlterTopicConfigRequest,
  CreateTopicRequest,
  TopicConfig,
} from '../../../src/wire/index.js'
import { SimulatedBroker } from './broker.js'
import { PartitionClients } from './clients.js'
import { Damage, recoveryLimitMs } from './damage.js'
import { type FileFault, fileFaults } from './file-faults.js'
import { Ledger } from './ledger.js'
import { replicationFactor, TopicNemesis } from './nemesis.js'
import { type Placement, Replicas } from './replicas.js'
import { TopicWorld, topicName } from './topic-world.js'

const steps = 10
const longestRunMs = 30 * 60_000

export interface TopicRunOptions {
  readonly keepsLines?: boolean
  /** Limits file damage to the faults with these names. */
  readonly faults?: readonly string[]
}

export interface TopicResult {
  /** Undefined if the run passed. */
  readonly failure: string | undefined
  /** A hash of the trace. */
  readonly fingerprint: string
  readonly counts: ReadonlyMap<string, number>
  readonly lines: readonly string[]
}

/** Runs one seed. Any error fails it, including one raised in the background. */
export async function runTopicSeed(
  seed: number,
  options: TopicRunOptions = {},
): Promise<TopicResult> {
  const faults = fileFaults.filter(({ name }) => options.faults?.includes(name) ?? true)
  const world = new TopicWorld(seed, options.keepsLines ?? false)
  const fail = (error: unknown) => world.fail(error instanceof Error ? error.stack : error)
  let isOver = false
  process.on('unhandledRejection', fail)
  void world.spawn(new TopicRun(world).play(faults)).then(() => {
    isOver = true
  })
  await world.clock.until(() => isOver || world.failure !== undefined, longestRunMs).catch(fail)
  process.off('unhandledRejection', fail)
  const { failure, counts, trace } = world
  return { failure, counts, fingerprint: trace.fingerprint, lines: trace.lines }
}

/** Appends to a topic during faults, ends the faults, and checks the records of every replica. */
class TopicRun {
  readonly #world: TopicWorld
  readonly #brokers: readonly SimulatedBroker[]
  readonly #ledgers: readonly Ledger[]
  readonly #replicas: Replicas

  constructor(world: TopicWorld) {
    const names = ['a', 'b', 'c', 'd'].slice(0, world.pick([3, 4, 4]))
    const segmentBytes = world.pick([8, 16, 32]) * 1024
    const sizes = {
      segmentBytes,
      maxSealedBytes: world.pick([0, 1, 2]) * segmentBytes,
      recordFileBytes: world.pick([4, 16]) * 1024,
    }
    this.#world = world
    this.#brokers = names.map((name) => new SimulatedBroker(world, name, names, sizes))
    this.#ledgers = Array.from({ length: world.pick([1, 2]) }, (_, at) => new Ledger(at))
    this.#replicas = new Replicas(world, this.#brokers, this.#ledgers)
  }

  async play(faults: readonly FileFault[]): Promise<void> {
    const world = this.#world
    const brokers = this.#brokers
    const ledgers = this.#ledgers
    const damage = new Damage(world, brokers, this.#replicas, faults)
    const nemesis = new TopicNemesis(world, brokers, damage, ledgers.length)
    await this.#createTopic()
    const clients = ledgers.map((ledger, at) => new PartitionClients(world, brokers, at, ledger))
    for (const each of clients) each.start(250 * ledgers.length)
    await world.pause(500)
    for (const broker of brokers) damage.copy(broker)
    for (let step = 0; step < steps; step++) {
      await world.pause(world.random.below(world.pick([50, 1000, 2000])))
      for (const broker of brokers) broker.checkConditions()
      await nemesis.step()
    }
    nemesis.calm()
    const obstacle = async () => {
      const pending = clients.map((each) => each.stop()).find((each) => each !== undefined)
      return (await damage.check()) ?? pending ?? this.#replicas.each((each) => this.#compare(each))
    }
    await world.waitUntil('recovery', recoveryLimitMs, obstacle)
    if (world.oneIn(8)) {
      await damage.testScrub()
      await world.waitUntil('recovery after the scrub', recoveryLimitMs, obstacle)
    }
    for (const broker of brokers) broker.checkConditions()
    for (const ledger of ledgers) ledger.checkOrder()
  }

  async #createTopic(): Promise<void> {
    const world = this.#world
    for (const broker of this.#brokers) broker.start()
    await world.waitUntil('the members to start', recoveryLimitMs, () => {
      return this.#brokers.find(({ topics }) => topics === undefined)?.name
    })
    const { topics } = world.pick(this.#brokers)
    const topic = { name: topicName, partitions: this.#ledgers.length, replicationFactor }
    await topics?.create(CreateTopicRequest.create(topic), {})
    if (!world.oneIn(4)) return
    const config = [TopicConfig.create({ name: 'retention.bytes', value: '16000' })]
    await topics?.alterConfig(AlterTopicConfigRequest.create({ name: topicName, config }), {})
  }

  /** Returns how a partition's replicas differ from the metadata or from each other. */
  async #compare(placement: Placement): Promise<string | undefined> {
    const { groupId, hosts, isMoving } = placement
    if (isMoving) return 'its move has not finished'
    const voters = this.#replicas.leaderOf(placement)?.replicas ?? []
    for (const broker of this.#brokers) {
      const isHost = hosts.includes(broker)
      const obstacle = isHost
        ? (this.#replicas.lagOf(broker, placement) ??
          (await this.#replicas.verify(broker, placement)))
        : undefined
      if (obstacle !== undefined) return obstacle
      if (voters.includes(broker.id) !== isHost) return `the voters are wrong about ${broker.name}`
      if (!isHost && broker.groups?.list().includes(groupId))
        return `${broker.name} keeps a replica`
    }
    return undefined
  }
}
