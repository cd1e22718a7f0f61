import { inspect } from 'node:util'
import { hasCode } from '../../../src/base/errors/errors.js'
import { toHexId } from '../../../src/base/ids.js'
import type { MemberTuning } from '../../../src/member/environment.js'
import type { Topics } from '../../../src/topics/controller/index.js'
import type { PartitionGroups } from '../../../src/topics/partitions/index.js'
import * as partitions from '../../../src/topics/partitions/index.js'
import { clusterFlags, dataDirectory, SimulatedMachine } from '../world/machine.js'
import type { LogLine } from '../world/recording-logger.js'
import type { TopicWorld } from './topic-world.js'

export const partitionsFolder = `${dataDirectory}/partitions`
const restartDelayMs = 200

/** Sizes small enough for a few hundred appends to cause rollovers and checkpoints. */
export interface StorageSizes {
  readonly segmentBytes: number
  readonly maxSealedBytes: number
  readonly recordFileBytes: number
}

/** A real member on a simulated machine. It fails the run if it misjudges its own replicas. */
export class SimulatedBroker {
  readonly name: string
  readonly machine: SimulatedMachine
  /** Known once the member has served clients. */
  id = 0n
  /** Whether injected damage explains a report about this group. */
  mayBeDamaged: (groupId: bigint) => boolean = () => false
  readonly #world: TopicWorld
  readonly #flags: readonly string[]
  readonly #sizes: StorageSizes
  #groups: PartitionGroups | undefined
  #shouldRun = false
  /** When each group last began to rebuild. */
  readonly #rebuildStartsMs = new Map<bigint, number>()

  constructor(world: TopicWorld, name: string, cluster: readonly string[], sizes: StorageSizes) {
    this.name = name
    this.#world = world
    this.#sizes = sizes
    // Slower heartbeats for the keys leave more of a seed's CPU time to the partitions.
    this.#flags = [...clusterFlags(name, cluster), '--heartbeat-interval=200']
    this.machine = new SimulatedMachine(world, name, {
      onLog: (line) => this.#logged(line),
      onServing: ({ services }) => {
        this.id = services.store.getRaftStatus().nodeId
      },
      onFailure: (error) => {
        if (this.isDiskLimited && hasCode(error, 'no-space')) world.count('exits on a full disk')
        else world.fail(`${name} failed: ${error.stack}`)
      },
      onExit: () => {
        this.#groups = undefined
        world.clock.schedule(restartDelayMs, () => this.#launch())
      },
    })
    this.machine.disk.note = (line) => {
      if (line.startsWith('sync ') && line.endsWith('.records')) world.count('record file syncs')
    }
  }

  get isUp(): boolean {
    return this.machine.process !== undefined
  }

  get isDiskLimited(): boolean {
    return Number.isFinite(this.machine.disk.capacityBytes)
  }

  /** Undefined unless the member serves clients. */
  get topics(): Topics | undefined {
    return this.machine.port?.services.topics
  }

  /** Undefined until the running member has opened its partitions. */
  get groups(): PartitionGroups | undefined {
    return this.#groups
  }

  /** How long the oldest rebuild has been running, or 0. */
  get rebuildingMs(): number {
    const running = [...this.#rebuildStartsMs].filter(
      ([id]) => this.#groups?.status(id)?.condition === 'rebuilding',
    )
    return Math.max(0, ...running.map(([, startMs]) => this.#world.clock.nowMs() - startMs))
  }

  /** Runs the member, and restarts it whenever it exits, until {@link kill}. */
  start(): void {
    this.#shouldRun = true
    // A process that was just killed must not get to use the disk through its successor.
    this.#world.clock.schedule(1, () => this.#launch())
  }

  kill(how: 'process' | 'power' = 'process'): void {
    this.#shouldRun = false
    this.machine.kill(how)
  }

  /** Cuts the links to these members, in both directions. */
  cutOff(others: readonly SimulatedBroker[]): void {
    const { network } = this.#world
    const names = others.filter((other) => other !== this).map(({ name }) => name)
    this.#world.count('network partitions', `${this.name} from ${names.join(', ')}`)
    for (const other of names) {
      network.cutLink(this.name, other)
      network.cutLink(other, this.name)
    }
  }

  /** Fails the run if a replica is reported as damaged without cause, or as lost. */
  checkConditions(): void {
    for (const id of this.#groups?.list() ?? []) {
      const { condition = 'healthy', damage } = this.#groups?.status(id) ?? {}
      if (condition !== 'healthy') this.#checkReport(id, condition, inspect(damage))
    }
  }

  #launch(): void {
    if (this.isUp || !this.#shouldRun) return
    this.#world.trace.add(`${this.name} starts`)
    this.machine.start(this.#flags, { tuning: this.#tuning() })
  }

  #tuning(): MemberTuning {
    const openPartitionGroups: typeof partitions.openPartitionGroups = (options) => {
      const storage = options.storage && { ...options.storage, ...this.#sizes }
      return partitions.openPartitionGroups({ ...options, storage })
    }
    return {
      storage: { segmentBytes: 32 * 1024 },
      partitions: { ...partitions, openPartitionGroups },
      wrapPartitions: (groups) => this.#observe(groups),
    }
  }

  #observe(groups: PartitionGroups): PartitionGroups {
    const world = this.#world
    this.#groups = groups
    groups.onLeaderChange((id, leaderId, term) => {
      if (leaderId === this.id) world.count('elections', `${this.name} ${toHexId(id)} term ${term}`)
    })
    groups.onConditionChange((id, condition, { file, reason }) => {
      const event = condition === 'healthy' ? 'rebuilds finished' : `reports of ${condition}`
      world.count(event, `${this.name} ${toHexId(id)} ${file}: ${reason}`)
      if (condition === 'rebuilding') this.#rebuildStartsMs.set(id, world.clock.nowMs())
      if (condition !== 'healthy') this.#checkReport(id, condition, `${file}: ${reason}`)
    })
    return groups
  }

  #checkReport(id: bigint, condition: string, damage: string): void {
    const report = `${this.name} reports replica ${toHexId(id)} as ${condition} (${damage})`
    if (!this.mayBeDamaged(id)) this.#world.fail(`${report}, but it was not damaged`)
    else if (condition === 'lost') this.#world.fail(`${report}, but a majority is intact`)
  }

  #logged({ level, message, fields }: LogLine): void {
    if (level === 'debug' || level === 'info' || message.includes('unauthenticated')) return
    const { what = '', error = '' } = fields
    this.#world.trace.add(`${this.name} ${level}: ${message} ${what} ${error}`)
  }
}
