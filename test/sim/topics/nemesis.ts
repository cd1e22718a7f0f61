import { MetastoreError } from '../../../src/base/errors/errors.js'
import {
  Broker,
  CreateTopicRequest,
  DeleteTopicRequest,
  Reassignment,
  ReassignPartitionsRequest,
} from '../../../src/wire/index.js'
import type { SimulatedBroker } from './broker.js'
import type { Damage } from './damage.js'
import { scratchTopic } from './replicas.js'
import { type TopicWorld, topicName } from './topic-world.js'

/** Every partition keeps this many replicas, so one damaged member is always a minority. */
export const replicationFactor = 3

/** A replica that reaches no intact majority for 10 s counts as lost, so faults end well before that. */
const longestDisturbedRebuildMs = 4000

/** Injects faults and changes topics, one step at a time. */
export class TopicNemesis {
  readonly #world: TopicWorld
  readonly #brokers: readonly SimulatedBroker[]
  readonly #damage: Damage
  readonly #partitions: number
  #hasScratch = false

  constructor(
    world: TopicWorld,
    brokers: readonly SimulatedBroker[],
    damage: Damage,
    partitions: number,
  ) {
    this.#world = world
    this.#brokers = brokers
    this.#damage = damage
    this.#partitions = partitions
  }

  async step(): Promise<void> {
    const world = this.#world
    const broker = world.pick(this.#brokers)
    await this.#damage.check()
    if (this.#brokers.some((each) => each.rebuildingMs > longestDisturbedRebuildMs))
      return this.calm()
    if (world.oneIn(3)) this.#damage.copy(broker)
    if (world.oneIn(2)) this.calm()
    if (this.#damage.victim === undefined && world.oneIn(2)) {
      return this.#damage.inject(() => this.calm())
    }
    world.pick([
      () => this.#kill(broker, 'process'),
      () => this.#kill(broker, 'power'),
      () => this.#killAll(),
      () => this.#shutDown(broker),
      () => this.#isolate(broker),
      () => this.#blockConnections(broker),
      () => this.#fillDisk(broker),
      () => this.#move(broker),
      () => this.#move(broker),
      () => this.#toggleScratch(broker),
    ])()
  }

  /** Ends all faults except file damage, which the members must repair. */
  calm(): void {
    this.#world.trace.add('faults end')
    this.#world.network.restoreLinks()
    for (const broker of this.#brokers) {
      broker.machine.disk.capacityBytes = Number.POSITIVE_INFINITY
      broker.start()
    }
  }

  #kill(broker: SimulatedBroker, how: 'process' | 'power'): void {
    this.#world.count(how === 'power' ? 'power losses' : 'crashes', broker.name)
    broker.kill(how)
    if (this.#world.oneIn(2)) broker.start()
  }

  #killAll(): void {
    this.#world.count('power losses', 'all members')
    for (const broker of this.#brokers) broker.kill('power')
    for (const broker of this.#brokers) broker.start()
  }

  #shutDown(broker: SimulatedBroker): void {
    if (!broker.isUp) return
    this.#world.count('shutdowns', broker.name)
    void broker.machine.stop()
  }

  #isolate(broker: SimulatedBroker): void {
    const others = this.#brokers.filter((other) => other !== broker)
    broker.cutOff(this.#world.oneIn(3) ? [this.#world.pick(others)] : others)
  }

  #blockConnections({ name: to }: SimulatedBroker): void {
    const how = this.#world.oneIn(3) ? 'dropped' : 'refused'
    this.#world.count('blocked connections', `to ${to}, ${how}`)
    for (const { name } of this.#brokers) {
      if (name !== to) this.#world.network.blockConnections(name, to, how)
    }
  }

  #fillDisk({ name, machine: { disk } }: SimulatedBroker): void {
    this.#world.count('full disks', name)
    disk.capacityBytes = disk.usedBytes + this.#world.random.below(this.#world.pick([4096, 65_536]))
  }

  /** Sometimes cancels a move, or redirects one that is under way. */
  #move({ topics }: SimulatedBroker): void {
    const world = this.#world
    const ids = this.#brokers.map(({ id }) => id)
    const chosen = Array.from({ length: world.oneIn(6) ? 0 : replicationFactor }, () =>
      ids.splice(world.random.below(ids.length), 1),
    ).flat()
    const partition = world.random.below(this.#partitions)
    const names = chosen.map((id) => this.#brokers.find((each) => each.id === id)?.name)
    world.count('moves', `partition ${partition} to ${names.join(', ')}`)
    const replicas = chosen.map((brokerId) => Broker.create({ brokerId }))
    const reassignments = [Reassignment.create({ partition, replicas })]
    const request = ReassignPartitionsRequest.create({ name: topicName, reassignments })
    this.#send(topics?.reassign(request, {}))
  }

  /** A member that misses a creation or deletion must not take it for damage. */
  #toggleScratch({ topics }: SimulatedBroker): void {
    if (!this.#hasScratch && this.#damage.wasInventoryDamaged) return
    const name = scratchTopic
    this.#hasScratch = !this.#hasScratch
    this.#world.count('topic changes', this.#hasScratch ? 'create' : 'delete')
    const request = CreateTopicRequest.create({ name, partitions: 1, replicationFactor })
    if (this.#hasScratch) this.#send(topics?.create(request, {}))
    else this.#send(topics?.delete(DeleteTopicRequest.create({ name }), {}))
  }

  #send(request: Promise<unknown> | undefined): void {
    request?.catch((error: unknown) => {
      if (!(error instanceof MetastoreError)) this.#world.fail(error)
    })
  }
}
