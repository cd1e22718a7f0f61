import type { DiskCopy } from '../simulated-disk.js'
import type { SimulatedBroker } from './broker.js'
import { affects, copyPartitionFiles, corruptRecordFile, type FileFault } from './file-faults.js'
import type { Placement, Replicas } from './replicas.js'
import type { TopicWorld } from './topic-world.js'

/** How long the cluster may take to recover once nothing is in its way. */
export const recoveryLimitMs = 45_000
const scrubLimitMs = 20_000

/** Damages the files of one member at a time, which is a minority of every partition. */
export class Damage {
  /** The member that has not yet recovered from the last damage. */
  victim: SimulatedBroker | undefined
  /** For a minute after that, a member cannot tell a replica it never started from a lost one. */
  wasInventoryDamaged = false
  readonly #world: TopicWorld
  readonly #brokers: readonly SimulatedBroker[]
  readonly #replicas: Replicas
  readonly #faults: readonly FileFault[]
  readonly #copies = new Map<SimulatedBroker, DiskCopy>()

  constructor(
    world: TopicWorld,
    brokers: readonly SimulatedBroker[],
    replicas: Replicas,
    faults: readonly FileFault[],
  ) {
    this.#faults = faults
    this.#world = world
    this.#brokers = brokers
    this.#replicas = replicas
  }

  /** Takes the copy that a later rollback restores. */
  copy(broker: SimulatedBroker): void {
    this.#copies.set(broker, copyPartitionFiles(broker.machine.disk))
  }

  /** `calm` ends all other faults. The caller injects none until this resolves. */
  async inject(calm: () => void): Promise<void> {
    const world = this.#world
    const broker = world.pick(this.#brokers)
    const { machine } = broker
    const possible = this.#faults.filter(({ targets }) => targets(machine.disk).length > 0)
    if (possible.length === 0) return
    const fault = world.pick(possible)
    if (fault.isRollback) return this.#rollBack(broker, fault, calm)
    const leader = world.oneIn(2) ? await this.#leaveBehind(broker) : undefined
    if (!(fault.isLive && world.oneIn(2))) broker.kill(world.pick(['process', 'power']))
    this.#apply(broker, fault)
    broker.start()
    if (leader === undefined) return
    world.count('crashes', leader.name)
    leader.kill()
    world.network.restoreLinks()
    await world.pause(world.random.below(3000))
    calm()
  }

  /** Corrupts a record that nobody reads. Requires that the clients and faults have stopped. */
  async testScrub(): Promise<void> {
    const world = this.#world
    const broker = world.pick(this.#brokers)
    const reports = () => world.counts.get('reports of rebuilding')
    const before = reports()
    this.#apply(broker, corruptRecordFile)
    if (this.victim === undefined) return
    const endMs = world.clock.nowMs() + scrubLimitMs
    while (reports() === before && world.clock.nowMs() < endMs) await world.pause(500)
    if (reports() !== before) return world.count('finds by the scrub')
    // The byte may not belong to a live record.
    await this.#replicas.each((placement) => this.#replicas.verify(broker, placement))
    if (reports() !== before) world.fail(`the scrub on ${broker.name} missed a corrupt record`)
  }

  /** Returns what keeps the victim from counting as recovered, and otherwise releases it. */
  async check(): Promise<string | undefined> {
    const { victim } = this
    if (victim === undefined) return undefined
    const replicas = this.#replicas
    const lagOf = (placement: Placement) => replicas.lagOf(victim, placement)
    const obstacle = await replicas.each(async (placement) => {
      if (!placement.hosts.includes(victim)) return undefined
      return lagOf(placement) ?? (await replicas.verify(victim, placement)) ?? lagOf(placement)
    })
    if (obstacle !== undefined) return obstacle
    const { groups, name } = victim
    const isSettled = groups?.list().every((id) => groups.status(id)?.condition === 'healthy')
    if (!isSettled) return `${name} has a replica that is not healthy`
    this.#world.trace.add(`${name} has recovered`)
    victim.mayBeDamaged = () => false
    this.victim = undefined
    return undefined
  }

  /**
   * Lets a partition commit records on only its leader and `broker`, and returns that leader. Once
   * it is down, a vote from the damaged replica would elect one that lacks those records.
   */
  async #leaveBehind(broker: SimulatedBroker): Promise<SimulatedBroker | undefined> {
    const statuses = broker.groups?.list().flatMap((id) => broker.groups?.status(id) ?? []) ?? []
    const status = statuses.find(({ role }) => role === 'follower')
    const others = this.#brokers.filter((each) => each !== broker)
    const leader = others.find(({ id }) => id === status?.leaderId)
    const lagging = others.find((each) => each !== leader && status?.replicas.includes(each.id))
    if (leader === undefined || lagging === undefined) return undefined
    lagging.cutOff([leader])
    await this.#world.pause(500)
    return leader
  }

  /**
   * A member cannot tell an old copy of its files from a long downtime. So the others first get all
   * that it has acknowledged, and stay reachable until it has heard from its leaders.
   */
  async #rollBack(broker: SimulatedBroker, fault: FileFault, calm: () => void): Promise<void> {
    const world = this.#world
    const replicas = this.#replicas
    calm()
    const lagAmong = (placement: Placement, hosts: readonly SimulatedBroker[]) =>
      hosts.map((host) => replicas.lagOf(host, placement)).find((lag) => lag !== undefined)
    await this.#untilEach('the replicas to catch up', (each) => lagAmong(each, each.hosts))
    broker.kill()
    await world.pause(20)
    await this.#untilEach('the other replicas to agree', (placement) => {
      const others = placement.hosts.filter((host) => host !== broker)
      return lagAmong(placement, others)
    })
    this.#apply(broker, fault)
    broker.start()
    await this.#untilEach(`${broker.name} to notice its ${fault.name}`, (placement) => {
      const isKnown = broker.groups?.status(placement.groupId)?.condition === 'rebuilding'
      const isHost = placement.hosts.includes(broker)
      return isKnown || !isHost ? undefined : replicas.lagOf(broker, placement)
    })
  }

  /** Waits until `check` has held once for each partition, since appends keep replicas lagging. */
  #untilEach(goal: string, check: (placement: Placement) => string | undefined): Promise<void> {
    const passed = new Set<bigint>()
    return this.#world.waitUntil(goal, recoveryLimitMs, () =>
      this.#replicas.each((placement) => {
        const obstacle = passed.has(placement.groupId) ? undefined : check(placement)
        if (obstacle === undefined) passed.add(placement.groupId)
        return obstacle
      }),
    )
  }

  #apply(broker: SimulatedBroker, { name, targets, inject }: FileFault): void {
    const { disk } = broker.machine
    const paths = targets(disk)
    // A power loss may have removed the only target.
    if (paths.length === 0) return
    const path = this.#world.pick(paths)
    this.#world.count(name, `${broker.name} ${path}${broker.isUp ? ' while running' : ''}`)
    inject(disk, path, this.#world, this.#copies.get(broker) ?? new Map())
    broker.mayBeDamaged = (groupId) => affects(path, groupId)
    this.victim = broker
    this.wasInventoryDamaged ||= name.endsWith('inventory')
  }
}
