import { CancelSource, withLinkedSource } from '../../base/cancel-signal.js'
import { type Clock, pause } from '../../base/clock.js'
import { hasCode, MetastoreError } from '../../base/errors.js'
import { toHexId } from '../../base/ids.js'
import type { Transport } from '../../consensus/driver/index.js'
import { type MemberId, membersOf, noMember } from '../../consensus/raft/index.js'
import type { ReplicaDamage } from './damage.js'
import { chooseSeed, findSources, isBeyondRepair, type RebuildSources } from './rebuild-plan.js'
import type { Replica } from './replica.js'
import {
  decodeReportRequest,
  encodeReport,
  type ReplicaReport,
  type ReportRequest,
  type Reports,
  type Survey,
  survey,
} from './replica-reports.js'
import type { PartitionStatus, ReplicaCondition } from './status.js'
import type { PartitionStorage, StoredReplica } from './storage.js'

const surveyMs = 2_000
/** Salvaging reads all of a replica's records. */
const seedMs = 600_000
/** The pause between surveys doubles from the first value to the second. */
const minPauseMs = 100
const maxPauseMs = 2_000
/** The partition counts as lost after this long without enough intact replicas. */
const lostAfterMs = 10_000
/** Copying starts over after this long without a leader. */
const leaderlessMs = 5_000

export interface RebuildOptions {
  readonly groupId: bigint
  readonly memberId: MemberId
  /** The voters as last known. */
  readonly replicas: readonly MemberId[]
  readonly damage: ReplicaDamage
  /** The damaged replica, if it is running. */
  readonly replica?: Replica | undefined
  readonly storage: PartitionStorage
  readonly clock: Clock
  /** Opens the group's transport. Only one may be open at a time. */
  readonly connect: () => Transport
  /** Starts a replica, which is healthy unless it has `sources`. */
  readonly startReplica: (stored: StoredReplica, sources?: RebuildSources) => Replica
  readonly onReplicaStopped: () => void
  readonly onPeersChange: () => void
  /** `healthy` is the last call. */
  readonly onConditionChange: (condition: ReplicaCondition) => void
  readonly onFailure: (error: unknown) => void
}

/**
 * Replaces a damaged replica. It stays out of Raft until it has fenced enough intact replicas into a
 * new term, then starts empty and copies from the next leader. Nothing but the damage mark is
 * stored, so a crash at any point starts the rebuild over. See README.md for why this is safe.
 */
export class Rebuild {
  readonly #options: RebuildOptions
  readonly #closing = new CancelSource()
  readonly #peers = new Set<MemberId>()
  readonly #running: Promise<void>
  #replicas: readonly MemberId[]
  #condition: ReplicaCondition = 'rebuilding'
  /** Open while the replica is out of Raft. */
  #transport: Transport | undefined
  /** Ends the current pause. */
  #pause: CancelSource | undefined
  /** The copy in progress must start over. */
  #isSpoiled = false
  /** Set once this replica is chosen as the seed: the first term of the new history. */
  #seedTerm: number | undefined
  /** The offset after the last record that can be salvaged. */
  #endOffset = 0

  constructor(options: RebuildOptions) {
    this.#options = options
    this.#replicas = options.replicas
    this.#meet([...options.replicas, ...(options.replica?.members ?? [])])
    if (options.replicas.every((id) => id === options.memberId) && this.#peers.size === 0) {
      this.#condition = 'lost'
    }
    this.#running = this.#run()
  }

  /** The other members that may have a replica. */
  get peers(): ReadonlySet<MemberId> {
    return this.#peers
  }

  /** The error for a request to this replica. */
  get rejection(): MetastoreError {
    const { groupId, damage } = this.#options
    const name = `partition group ${toHexId(groupId)}`
    return this.#condition === 'lost'
      ? new MetastoreError('partition-data-lost', `${name} has lost data in ${damage.file}`)
      : new MetastoreError('not-leader', `the local replica of ${name} is being rebuilt`)
  }

  /** `copy` is the status of the replica that is being filled, if any. */
  status(copy: PartitionStatus | undefined): PartitionStatus {
    return {
      role: 'follower',
      condition: this.#condition,
      damage: this.#options.damage,
      isRetired: false,
      leaderId: copy?.leaderId ?? noMember,
      term: copy?.term ?? 0,
      commit: copy?.commit ?? 0,
      applied: copy?.applied ?? 0,
      endOffset: copy?.endOffset ?? 0,
      firstOffset: copy?.firstOffset ?? 0,
      sizeBytes: copy?.sizeBytes ?? 0,
      replicas: copy?.replicas ?? this.#replicas,
      followers: [],
    }
  }

  /** Called when a peer process starts. */
  appeared(member: MemberId): void {
    if (this.#peers.has(member)) this.#wake()
  }

  /** Called when the new copy turns out to be damaged too. */
  spoil(): void {
    this.#isSpoiled = true
    this.#wake()
  }

  /** See `PartitionGroups.acceptLoss`. */
  async acceptLoss(): Promise<boolean> {
    if (this.#condition !== 'lost') return false
    const { reports } = await this.#ask(this.#peers, { kind: 'damaged', term: 0 })
    if (this.#condition !== 'lost' || findSources(reports) !== undefined) return false
    const { id, term } = chooseSeed(this.#withOwn(reports))
    if (id === this.#options.memberId) {
      this.#seed(term)
      await this.#running
      if (this.#closing.aborted) throw this.#closing.reason
      return true
    }
    const seeded = await this.#ask([id], { kind: 'seed', term }, seedMs)
    if (seeded.reports.size === 0) {
      const message = 'the replica with the most records did not respond: try again'
      throw new MetastoreError('partition-leaderless', message)
    }
    this.#enter('rebuilding')
    this.#wake()
    return true
  }

  /** Resolves once the rebuild no longer uses the storage. The owner stops a started replica. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    await this.#running
  }

  async #run(): Promise<void> {
    const { groupId, storage, damage, replica, clock, onFailure } = this.#options
    const stopping = replica?.stop()
    // Listeners may ask for the status, which needs this object to be registered.
    await Promise.resolve()
    this.#options.onConditionChange(this.#condition)
    let isMarked = false
    while (!this.#closing.aborted || !isMarked) {
      try {
        if (!isMarked) {
          await stopping
          await storage.markDamaged(groupId, damage)
          this.#options.onReplicaStopped()
          isMarked = true
        }
        if (await this.#attempt()) return this.#enter('healthy')
      } catch (error) {
        if (this.#closing.aborted) return
        if (!hasCode(error, 'no-space')) return onFailure(error)
        await pause(clock, leaderlessMs, this.#closing)
      }
    }
  }

  /** Returns true once a healthy replica is running. */
  async #attempt(): Promise<boolean> {
    const { groupId: id, memberId, storage, startReplica } = this.#options
    const sources = await this.#waitForSources()
    if (this.#closing.aborted) return false
    const isSeed = sources === undefined
    if (!isSeed) this.#enter('rebuilding')
    const replicas = [...new Set([...this.#replicas, memberId])]
    const empty = await (isSeed ? storage.salvage({ id, replicas }) : storage.reset(id))
    // The lost state may have held a vote in this term.
    const term = sources?.term ?? this.#seedTerm ?? 0
    const hardState = { term, vote: memberId, commit: empty.hardState.commit }
    await storage.append(id, { checkpoint: undefined, entries: [], hardState, mustSync: true })
    this.#isSpoiled = false
    const replica = startReplica({ ...empty, isNew: false, hardState }, sources)
    let isRebuilt = isSeed
    try {
      isRebuilt ||= await this.#copy(replica, term)
    } finally {
      if (!isRebuilt) {
        await replica.stop()
        this.#options.onReplicaStopped()
      }
    }
    return isRebuilt
  }

  /** Returns the fenced sources, or undefined if this replica is the seed or is closing. */
  async #waitForSources(): Promise<RebuildSources | undefined> {
    const { clock } = this.#options
    const transport = this.#connect()
    let hopefulMs = clock.nowMs()
    try {
      for (let pauseMs = minPauseMs; ; pauseMs = Math.min(2 * pauseMs, maxPauseMs)) {
        const { reports, hasOldRelease } = await this.#ask(this.#peers, {
          kind: 'damaged',
          term: 0,
        })
        if (this.#closing.aborted || this.#seedTerm !== undefined) return undefined
        if (this.#learn(reports)) continue
        const sources = findSources(reports)
        const fenced = sources && (await this.#fence(sources))
        if (this.#seedTerm !== undefined) return undefined
        if (fenced !== undefined) return fenced
        const isCopying = [...reports.values()].some(({ state }) => state === 'copying')
        const hasHope = sources !== undefined || hasOldRelease || isCopying
        if (hasHope) hopefulMs = clock.nowMs()
        const isLate = clock.nowMs() - hopefulMs >= lostAfterMs
        if (hasHope) this.#enter('rebuilding')
        else if (isLate || isBeyondRepair(this.#withOwn(reports), this.#replicas))
          this.#enter('lost')
        await this.#sleep(pauseMs)
      }
    } finally {
      this.#transport = undefined
      await transport.close()
    }
  }

  /**
   * A candidate can be one term ahead of every source, so the next term is the last in which the
   * lost state may have voted.
   */
  async #fence({ members, term: highest }: RebuildSources): Promise<RebuildSources | undefined> {
    const term = highest + 1
    const sources = findSources((await this.#ask(members, { kind: 'fence', term })).reports)
    return sources && { ...sources, term }
  }

  /** An applied entry of a term since the fence implies every entry committed before it. */
  async #copy(replica: Replica, term: number): Promise<boolean> {
    const { groupId, storage, clock } = this.#options
    let ledMs = clock.nowMs()
    while (replica.appliedTerm < term) {
      if (replica.status().leaderId !== noMember) ledMs = clock.nowMs()
      const isStuck = clock.nowMs() - ledMs >= leaderlessMs
      if (isStuck || this.#isSpoiled || this.#closing.aborted) return false
      await this.#sleep(minPauseMs)
    }
    await replica.sync()
    if (this.#isSpoiled) return false
    await storage.markRebuilt(groupId)
    if (this.#isSpoiled) await storage.markDamaged(groupId, this.#options.damage)
    if (this.#isSpoiled) return false
    replica.rebuilt()
    return true
  }

  #connect(): Transport {
    const transport = this.#options.connect()
    this.#transport = transport
    transport.start({
      // The replica set may have changed since this replica last knew it.
      receive: ({ from }) => this.#meet([from]),
      connected: () => {},
      receiveSnapshot: () => Promise.reject(new MetastoreError('partition-not-found')),
      handleRequest: async (from, bytes) => {
        const request = decodeReportRequest(bytes)
        if (request === undefined) throw new MetastoreError('partition-not-found')
        this.#meet([from])
        if (request.kind === 'seed') this.#seed(request.term)
        return encodeReport(this.#report)
      },
    })
    return transport
  }

  #seed(term: number): void {
    this.#seedTerm ??= term
    this.#wake()
  }

  get #report(): ReplicaReport {
    const last = { index: 0, term: 0 }
    const endOffset = this.#endOffset
    return { state: 'damaged', term: 0, last, applied: last, endOffset, configurations: [] }
  }

  #withOwn(reports: Reports): Reports {
    return new Map(reports).set(this.#options.memberId, this.#report)
  }

  async #ask(
    to: Iterable<MemberId>,
    request: ReportRequest,
    timeoutMs = surveyMs,
  ): Promise<Survey> {
    const transport = this.#transport
    if (transport === undefined) return { reports: new Map(), hasOldRelease: false }
    const { clock } = this.#options
    return survey(to, request, { transport, clock, timeoutMs, signal: this.#closing })
  }

  /** Returns true if the reports name members that have not been asked. */
  #learn(reports: Reports): boolean {
    const before = this.#peers.size
    for (const { configurations } of reports.values()) this.#meet(configurations.flatMap(membersOf))
    return this.#peers.size > before
  }

  #meet(members: readonly MemberId[]): void {
    const before = this.#peers.size
    for (const id of members) if (id !== this.#options.memberId) this.#peers.add(id)
    if (this.#peers.size > before) this.#options.onPeersChange()
  }

  #enter(condition: ReplicaCondition): void {
    if (condition === this.#condition) return
    this.#condition = condition
    this.#options.onConditionChange(condition)
  }

  #sleep(durationMs: number): Promise<void> {
    return withLinkedSource(this.#closing, (source) => {
      this.#pause = source
      return pause(this.#options.clock, durationMs, source)
    })
  }

  #wake(): void {
    this.#pause?.abort(new MetastoreError('request-canceled'))
  }
}
