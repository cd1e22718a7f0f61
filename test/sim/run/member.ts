import { hasCode, MetastoreError } from '../../../src/base/errors.js'
import type { Random } from '../../../src/base/random.js'
import type { RaftNode } from '../../../src/consensus/driver/index.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { openStore, type ReplicatedStore } from '../../../src/store/index.js'
import type { Release } from '../../../src/store/mvcc/index.js'
import { newRelease, oldRelease } from '../../support/releases.js'
import { Violation } from '../check/violation.js'
import type { SimulatedClock } from '../simulated-clock.js'
import { SimulatedDisk } from '../simulated-disk.js'
import { EngineDisk } from '../world/engine.js'
import { FaultyReadEngine, isReadFault, type ReadFault } from '../world/faulty-reads.js'
import { BrokenConnection, type SimulatedNetwork } from '../world/network.js'
import { SimulatedProcess } from '../world/process.js'
import { ClientPort } from './client-port.js'
import { electionTimeoutMs, type Scenario, tickMs } from './scenario.js'

/** Small, so that many rows must be read from the engine. */
const rowCacheBytes = 16 * 1024

const restartDelayMs = 300

export const progressIntervalMs = 2000

export interface MemberContext {
  readonly scenario: Scenario
  readonly clock: SimulatedClock
  readonly random: Random
  readonly network: SimulatedNetwork
  readonly note: (text: string) => void
  /** Fails the run. */
  readonly broken: (error: unknown) => void
  readonly anyDiskFaulty: () => boolean
  readonly serves: (member: bigint, serving: Serving) => void
  readonly pauses: (durationMs: number) => void
  readonly processEnded: (member: bigint) => void
}

/** One incarnation of a member, once it is ready. */
export interface Serving {
  readonly store: ReplicatedStore
  readonly node: RaftNode
  readonly process: SimulatedProcess
  readonly port: ClientPort
  /** The highest revision that this incarnation has returned to serializable reads. */
  shownRevision: number
}

/** A cluster member: its disks and, while it is running, its process. */
export class SimulatedMember {
  readonly disk: SimulatedDisk
  readonly engineDisk = new EngineDisk()
  serving: Serving | undefined
  /** Set while disk faults are injected, which excuses the resulting failures. */
  diskFaulty = false
  /** Set while engine reads fail. */
  readFault: ReadFault | undefined
  /** Set when the node opens, before the store is created. */
  node: RaftNode | undefined
  lives = 0
  /**
   * Set while the member runs the older release again, which must stop at entries it does not
   * understand.
   */
  isRolledBack = false
  private hasDisk = true
  private process: SimulatedProcess | undefined
  private listeners = new Set<() => void>()

  constructor(
    readonly id: bigint,
    private readonly engineKind: 'memory' | 'own',
    private readonly world: MemberContext,
  ) {
    this.disk = new SimulatedDisk(world.clock, world.random)
    this.disk.flipsBits = world.scenario.flipsBits
    this.disk.note = (line) => world.note(`${id} ${line}`)
  }

  /** Whether the process is starting or serving. */
  get running(): boolean {
    return this.process !== undefined
  }

  /** Calls `ended` when this incarnation stops. Returns a function that unsubscribes. */
  onEnd(ended: () => void): () => void {
    this.listeners.add(ended)
    return () => void this.listeners.delete(ended)
  }

  start(): void {
    if (this.process !== undefined || !this.hasDisk) return
    const { clock, note } = this.world
    this.lives++
    const process = new SimulatedProcess(clock, this.lives * 10 + Number(this.id), this.clockRate)
    this.process = process
    this.disk.handTo(process)
    note(`${this.id} starts`)
    this.open(process).then(
      (store) => this.opened(process, store),
      (error: unknown) => {
        if (this.process === process) this.refused(error)
      },
    )
  }

  /**
   * A member may fail to start if it reports the corruption. It must start once that is repaired.
   */
  private refused(error: unknown): void {
    const named = error instanceof MetastoreError && error.message.includes('/data/member')
    this.end('process')
    if (this.hasReadFault(error)) this.restartLater()
    else if (named && this.disk.undoBitFlips()) this.start()
    else if (!this.mayFailWith(error)) {
      this.world.broken(new Violation(`${this.id} failed to start: ${describe(error)}`))
    }
  }

  private mayFailWith(error: unknown): boolean {
    if (this.diskFaulty || this.hasReadFault(error)) return true
    return this.isRolledBack && hasCode(error, 'program-too-old')
  }

  private hasReadFault(error: unknown): boolean {
    return this.world.scenario.failsReads && isReadFault(error)
  }

  /** Restarts the member as a supervisor would. */
  private restartLater(): void {
    this.world.clock.schedule(restartDelayMs, () => this.start())
  }

  /** The member never starts again. */
  loseDisk(): void {
    this.world.note(`${this.id} loses its disk`)
    this.hasDisk = false
    this.end('power')
  }

  /** Kills the process. A power loss also discards unsynced writes. */
  end(how: 'process' | 'power'): void {
    const { process } = this
    if (process === undefined) return
    this.world.note(`${this.id} ends: ${how}`)
    process.end()
    this.process = undefined
    this.serving = undefined
    this.node = undefined
    if (how === 'power') this.disk.losePower()
    else this.disk.endProcess()
    this.engineDisk.crash(this.world.random)
    this.world.processEnded(this.id)
    const listeners = [...this.listeners]
    this.listeners.clear()
    for (const ended of listeners) ended()
  }

  /** Shuts down gracefully. */
  async close(): Promise<void> {
    const { serving } = this
    if (serving === undefined) return
    this.serving = undefined
    this.world.note(`${this.id} closes`)
    const { shutdownGraceMs } = this.world.scenario
    if (shutdownGraceMs !== undefined) await serving.port.close(shutdownGraceMs)
    if (!serving.process.alive) return
    try {
      await serving.store.close()
    } catch (error) {
      if (!this.mayFailWith(error)) throw error
    }
    if (this.process === serving.process) this.end('process')
  }

  pause(): void {
    this.process?.pause()
  }

  resume(): void {
    this.process?.resume()
  }

  private opened(process: SimulatedProcess, store: ReplicatedStore): void {
    const { node } = this
    if (this.process !== process || node === undefined) return
    // The server does not start if its state records its own removal.
    if (store.wasRemoved(this.id)) {
      this.removed(process)
      return
    }
    this.world.note(`${this.id} serves`)
    this.disk.acceptBitFlips()
    if (!this.isFounder || this.release !== undefined) this.publish(store)
    this.serving = { store, node, process, port: new ClientPort(process), shownRevision: 0 }
    this.world.serves(this.id, this.serving)
  }

  /** The first members have the largest clock drift. */
  private get clockRate(): number {
    const sign = this.id % 2n === 0n ? 1 : -1
    return 1 + (sign * this.world.scenario.driftPerThousand) / 1000
  }

  private get release(): Release | undefined {
    if (!this.world.scenario.mixedVersions) return undefined
    if (this.isRolledBack) return oldRelease
    return this.isFounder && this.lives <= Number(this.id) ? oldRelease : newRelease
  }

  private get isFounder(): boolean {
    return this.world.scenario.members.includes(this.id)
  }

  /** A member is considered started only once it has published its name. */
  private publish(store: ReplicatedStore): void {
    const self = { id: this.id, name: `m${this.id}`, peerUrls: [], clientUrls: [] }
    store.publish(self).catch((error: unknown) => this.world.broken(error))
  }

  private open(process: SimulatedProcess): Promise<ReplicatedStore> {
    const { scenario, random, network, broken } = this.world
    const engine =
      this.engineKind === 'memory'
        ? new MemoryEngine(process.nextTurn)
        : new FaultyReadEngine(this.engineDisk, process, random, process.nextTurn)
    if (engine instanceof FaultyReadEngine) engine.fault = () => this.readFault
    return openStore({
      engine,
      clusterId: 1n,
      limits: {
        maxTxnOperations: 128,
        maxRequestBytes: 100_000,
        rowCacheBytes,
        keysPerTurn: scenario.pausesAmidRequests ? 1 : undefined,
      },
      clock: process,
      random,
      electionTimeoutMs,
      progressIntervalMs,
      leaseCheckpoints: scenario.leaseCheckpoints,
      release: this.release,
      staticMembers: scenario.members.map((id) => ({ id, name: `m${id}`, peerUrls: [] })),
      memberLimits: { maxLearners: 2, autoPromote: scenario.autoPromote },
      node: {
        memberId: this.id,
        initialVoters: scenario.members,
        storage: {
          fileSystem: this.disk,
          directory: '/data/member',
          segmentBytes: scenario.segmentBytes,
          snapshotThresholdBytes: scenario.snapshotThresholdBytes,
        },
        transport: network.transport(this.id, process),
        tickMs,
        electionTicks: electionTimeoutMs / tickMs,
        initialElectionTickAdvance: scenario.initialElectionTickAdvance,
        catchUpEntries: scenario.catchUpEntries,
        requestTimeoutMs: scenario.requestTimeoutMs,
        defer: process.defer,
        onFatal: (error) => this.failed(process, error),
        onRemoved: () => this.removed(process),
        onDropped: (message, problem) => {
          const what = `${message.type} of ${message.from} to ${message.to}`
          broken(new Violation(`invalid message ${what}: ${problem}`))
        },
      },
      indexSaving:
        this.engineKind === 'memory'
          ? undefined
          : { fileSystem: this.disk, directory: '/data/member', intervalMs: 500, leastChanges: 10 },
      nextTurn: scenario.pausesAmidRequests ? () => this.slowTurn(process) : process.nextTurn,
      onBackgroundError: (what, error) => {
        if (isExpected(error) || this.diskFaulty || this.hasReadFault(error)) return
        // A snapshot transfer fails here if the receiver's disk fails.
        if (isOfDisk(error) && this.world.anyDiskFaulty()) return
        // It also fails if the receiver was rolled back.
        if (scenario.mixedVersions && hasCode(error, 'program-too-old')) return
        broken(new Violation(`${this.id} reported an error (${what}): ${describe(error)}`))
      },
    })
  }

  /**
   * Occasionally makes an event-loop turn long enough for messages, disk writes and crashes to
   * occur.
   */
  private slowTurn(process: SimulatedProcess): Promise<void> {
    const { random } = this.world
    if (random.below(20) > 0) return process.nextTurn()
    const durationMs = random.below(200)
    this.world.pauses(durationMs)
    return new Promise((resolve) => process.schedule(durationMs, resolve))
  }

  /** The server exits when its member is removed. */
  private removed(process: SimulatedProcess): void {
    this.world.note(`${this.id} was removed`)
    this.world.clock.schedule(0, () => {
      if (this.process === process) this.end('process')
    })
  }

  /** The server exits when its node fails. */
  private failed(process: SimulatedProcess, error: Error): void {
    if (!this.mayFailWith(error)) {
      this.world.broken(new Violation(`${this.id} stopped with a fatal error: ${describe(error)}`))
    }
    if (this.hasReadFault(error)) this.restartLater()
    this.world.clock.schedule(0, () => {
      if (this.process === process) this.end('process')
    })
  }
}

/** Whether the error results from having no leader or from losing leadership. */
function isExpected(error: unknown): boolean {
  if (error instanceof BrokenConnection) return true
  if (!(error instanceof MetastoreError)) return false
  return error.status === 'Unavailable' || error.code === 'not-leader'
}

function isOfDisk(error: unknown): boolean {
  return error instanceof MetastoreError && ['disk-failed', 'no-space'].includes(error.code)
}

export function describe(error: unknown): string {
  if (error instanceof Violation) return error.message
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
