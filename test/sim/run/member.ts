import { hasCode, MetastoreError, messageOf } from '../../../src/base/errors/errors.js'
import { initialMemberId } from '../../../src/base/ids.js'
import type { RaftNode } from '../../../src/consensus/driver/index.js'
import type { MemberTuning } from '../../../src/member/environment.js'
import { inlineChecker } from '../../../src/schema/inline-checker.js'
import type { ReplicatedStore } from '../../../src/store/index.js'
import type { Release } from '../../../src/store/mvcc/index.js'
import type { Bound } from '../../support/bound-store.js'
import { newRelease, oldRelease } from '../../support/releases.js'
import { Violation } from '../check/violation.js'
import type { ClientPort } from '../world/client-port.js'
import { BrokenConnection } from '../world/endpoint.js'
import type { World } from '../world/environment.js'
import { isReadFault } from '../world/faulty-reads.js'
import { clusterFlags, dataDirectory, peerUrlOf, SimulatedMachine } from '../world/machine.js'
import type { MachineDisk } from '../world/machine-disk.js'
import type { SimulatedProcess } from '../world/process.js'
import type { LogLine } from '../world/recording-logger.js'
import { clusterToken, flagsOf, type Scenario } from './scenario.js'

const restartDelayMs = 300

export interface MemberContext extends World {
  readonly scenario: Scenario
  readonly members: readonly SimulatedMember[]
  readonly note: (text: string) => void
  /** Fails the run. */
  readonly broken: (error: unknown) => void
  readonly pauses: (member: SimulatedMember, durationMs: number) => void
  readonly logged: (member: SimulatedMember, line: LogLine) => void
  readonly processEnded: (member: bigint) => void
  readonly lostDisk: (member: bigint) => void
  /** Whether any member has applied the removal of this one. */
  readonly wasRemoved: (member: bigint) => boolean
}

/** One incarnation of a member, once it serves clients. */
export interface Serving {
  readonly store: Bound<ReplicatedStore>
  readonly node: RaftNode
  readonly process: SimulatedProcess
  readonly port: ClientPort
  /** The highest revision that this incarnation has returned to serializable reads. */
  shownRevision: number
}

export function initialIdOf(name: string): bigint {
  return initialMemberId([peerUrlOf(name)], clusterToken)
}

/**
 * A machine in a randomized run. Starts its member with the scenario's flags, restarts it as a
 * supervisor would, and fails the run on any error that the injected faults do not explain.
 */
export class SimulatedMember {
  readonly name: string
  readonly machine: SimulatedMachine
  /** Changes when the member is replaced. */
  id: bigint
  /** Set while disk faults are injected, which excuses the resulting failures. */
  diskFaulty = false
  /** Set when the node opens, before the store is created. */
  node: RaftNode | undefined
  /**
   * Set while the member runs the older release again, which must stop at entries it does not
   * understand.
   */
  isRolledBack = false
  /** While set, {@link start} does nothing. */
  isOutOfService = false
  /** Flags in addition to the scenario's. */
  flags: readonly string[] = []
  backupsSaved = 0
  readonly #world: MemberContext
  /** The position among the initial members, or -1 for an added member. */
  readonly #position: number
  readonly #listeners = new Set<() => void>()
  #serving: Serving | undefined
  #restartsAfterExit = false
  /** The ID under which the member lost its disk. */
  #lostId: bigint | undefined

  constructor(name: string, id: bigint, world: MemberContext) {
    this.name = name
    this.id = id
    this.#world = world
    this.#position = world.scenario.members.indexOf(name)
    this.machine = new SimulatedMachine(world, name, {
      onLog: (line) => this.#logged(line),
      onServing: (port, process) => this.#serves(port, process),
      onFailure: (error) => this.#failed(error),
      onExit: () => this.#exited(),
    })
    this.#prepareDisk()
  }

  get disk(): MachineDisk {
    return this.machine.disk
  }

  /** Undefined unless the client port is open. */
  get serving(): Serving | undefined {
    return this.#serving?.port.isOpen ? this.#serving : undefined
  }

  /** Whether the process is starting or serving. */
  get running(): boolean {
    return this.machine.process !== undefined
  }

  /** Calls `ended` when this incarnation stops. Returns a function that unsubscribes. */
  onEnd(ended: () => void): () => void {
    this.#listeners.add(ended)
    return () => void this.#listeners.delete(ended)
  }

  start(): void {
    if (this.running || this.isOutOfService) return
    const { scenario, members, note, network } = this.#world
    const isInitial = this.#position >= 0
    const names = isInitial ? scenario.members : members.map(({ name }) => name)
    const flags = [
      ...clusterFlags(this.name, names),
      ...flagsOf(scenario),
      `--engine=${scenario.engines[this.#position] === 'memory' ? 'memory' : 'level'}`,
      ...(isInitial ? this.flags : ['--initial-cluster-state=existing']),
    ]
    note(`${this.name} starts`)
    if ((this.#release() ?? newRelease) === newRelease) network.withoutEarlyCommit.delete(this.name)
    else network.withoutEarlyCommit.add(this.name)
    const sign = this.#position % 2 === 0 ? -1 : 1
    const drift = (sign * scenario.driftPerThousand) / 1000
    this.machine.start(flags, {
      tuning: this.#tuning(),
      openSchemaChecker: () => inlineChecker(),
      clockRate: 1 + drift,
      dateOffsetMs: () => drift * this.#world.clock.nowMs() + this.#clockErrorMs(),
      nextTurn: scenario.pausesAmidRequests ? (process) => this.#slowTurn(process) : undefined,
    })
  }

  /** The member stays out of service until the caller clears {@link isOutOfService}. */
  loseDisk(): void {
    this.#world.note(`${this.name} loses its disk`)
    this.isOutOfService = true
    this.#lostId = this.id
    this.machine.wipeDisk()
    this.#world.lostDisk(this.id)
    this.#prepareDisk()
  }

  /** Kills the process. A power loss also discards unsynced writes. */
  end(how: 'process' | 'power'): void {
    if (this.running) this.#world.note(`${this.name} is killed: ${how}`)
    this.machine.kill(how)
  }

  /** Shuts down gracefully. Resolves when the process has exited. */
  close(): Promise<void> {
    this.#world.note(`${this.name} closes`)
    return this.machine.stop()
  }

  pause(): void {
    this.machine.process?.pause()
  }

  resume(): void {
    this.machine.process?.resume()
  }

  #prepareDisk(): void {
    this.disk.flipsBits = this.#world.scenario.flipsBits
    // The suffix of a partial backup is not drawn from the seed.
    this.disk.note = (line) => this.#world.note(`${this.name} ${line.replace(/\w+\.part$/, '')}`)
  }

  #clockErrorMs(): number {
    const { wrongClock, members, changesMembers } = this.#world.scenario
    if (wrongClock?.correctedAtMs !== undefined) {
      const nowMs = this.#world.clock.nowMs()
      return nowMs >= wrongClock.fromMs && nowMs < wrongClock.correctedAtMs
        ? wrongClock.offsetMs
        : 0
    }
    if (wrongClock?.member !== this.name || members.length < 3 || changesMembers) return 0
    return this.#world.clock.nowMs() >= wrongClock.fromMs ? wrongClock.offsetMs : 0
  }

  #tuning(): MemberTuning {
    const { segmentBytes, snapshotThresholdBytes, catchUpBytes, requestTimeoutMs } =
      this.#world.scenario
    return {
      release: this.#release(),
      storage: { segmentBytes, snapshotThresholdBytes, catchUpBytes },
      indexSaving: { intervalMs: 500, leastChanges: 10 },
      keysPerTurn: this.#world.scenario.pausesAmidRequests ? 1 : undefined,
      requestTimeoutMs,
      archive: this.#world.scenario.archive,
    }
  }

  /** The nth initial member is upgraded at its nth restart. */
  #release(): Release | undefined {
    if (!this.#world.scenario.mixedVersions) return undefined
    if (!this.isRolledBack && this.machine.lives > this.#position) return newRelease
    return oldRelease
  }

  /**
   * Occasionally makes an event-loop turn long enough for messages, disk writes and crashes to
   * occur.
   */
  #slowTurn(process: SimulatedProcess): Promise<void> {
    const { random } = this.#world
    if (random.below(20) > 0) return process.nextTurn()
    const durationMs = random.below(200)
    this.#world.pauses(this, durationMs)
    return new Promise((resolve) => process.schedule(durationMs, resolve))
  }

  #serves(port: ClientPort, process: SimulatedProcess): void {
    const { node } = this
    if (node === undefined) throw new Violation(`${this.name} serves without a Raft node`)
    this.#world.note(`${this.name} serves`)
    port.maxGraceMs = this.#world.scenario.shutdownGraceMs
    this.#serving = { store: port.services.store, node, process, port, shownRevision: 0 }
  }

  #exited(): void {
    const { note, processEnded, clock } = this.#world
    note(`${this.name} exits`)
    this.#serving = undefined
    this.node = undefined
    processEnded(this.id)
    if (this.#restartsAfterExit) clock.schedule(restartDelayMs, () => this.start())
    this.#restartsAfterExit = false
    const listeners = [...this.#listeners]
    this.#listeners.clear()
    for (const ended of listeners) ended()
  }

  #failed(error: Error): void {
    const { note, wasRemoved, broken } = this.#world
    note(`${this.name} fails: ${error.message}`)
    if (hasCode(error, 'member-removed', 'data-lost') && wasRemoved(this.id)) return
    this.#restartsAfterExit = true
    if (hasCode(error, 'data-lost') && this.id === this.#lostId) return
    // A member may fail to start if it reports the corruption. It must start once that is repaired.
    const isNamed = error instanceof MetastoreError && error.message.includes(dataDirectory)
    if (isNamed && this.node === undefined && this.disk.undoBitFlips()) return
    if (this.#isExcused(error) || asksToRetry.test(error.message)) return
    broken(new Violation(`${this.name} stopped with an error: ${describe(error)}`))
  }

  #isExcused(error: unknown): boolean {
    if (this.diskFaulty || (this.#world.scenario.failsReads && isReadFault(error))) return true
    return this.isRolledBack && hasCode(error, 'program-too-old')
  }

  #logged(line: LogLine): void {
    const { level, message, fields } = line
    const { scenario, members, broken, logged } = this.#world
    logged(this, line)
    if (message === 'saved backup') this.backupsSaved++
    const { error } = fields
    if (level !== 'error' && !faultWarnings.has(message)) return
    // A leader that was rolled back must reject what its followers proposed for the newer release.
    if (this.isRolledBack && /^command requires metastore/.test(`${fields.problem}`)) return
    if (error !== undefined) {
      if (isExpected(error) || this.#isExcused(error)) return
      if (hasCode(error, 'backup-unreachable')) return
      // A snapshot transfer fails here if the receiver's disk fails.
      const isOfDisk = hasCode(error, 'disk-failed', 'no-space')
      if (isOfDisk && members.some(({ diskFaulty }) => diskFaulty)) return
      // It also fails if the receiver was rolled back.
      if (scenario.mixedVersions && hasCode(error, 'program-too-old')) return
    }
    const details = Object.entries(fields).map(([name, value]) => `${name}: ${describe(value)}`)
    broken(new Violation(`${this.name} logged "${message}": ${details.join(', ')}`))
  }
}

/** Startup errors that result from unreachable peers. */
const asksToRetry = /^cannot join a cluster|timed out asking member/

/** Warnings that fail a run, as all errors do, unless an injected fault explains them. */
const faultWarnings = new Set(['background task failed', 'dropped an invalid Raft message'])

/** Whether the error results from having no leader or from losing leadership. */
function isExpected(error: unknown): boolean {
  if (error instanceof BrokenConnection) return true
  if (!(error instanceof MetastoreError)) return false
  return error.status === 'Unavailable' || error.code === 'not-leader'
}

export function describe(error: unknown): string {
  if (error instanceof Violation) return error.message
  return error instanceof Error ? (error.stack ?? error.message) : messageOf(error)
}
