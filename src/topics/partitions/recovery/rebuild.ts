import { CancelSource, withLinkedSource } from '../../../base/async/cancel-signal.js'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { hasCode, invariant, MetastoreError } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import { type Clock, pause } from '../../../base/time/clock.js'
import type { Transport } from '../../../consensus/driver/index.js'
import {
  configurationOf,
  type MemberId,
  membersOf,
  noMember,
} from '../../../consensus/raft/index.js'
import type { ReplicaDamage } from '../damage.js'
import type { Replica } from '../replica/replica.js'
import type { PartitionStatus, ReplicaCondition } from '../status.js'
import type { PartitionStorage, StoredReplica } from '../storage.js'
import { allBatchesOf, decodeBatchRequest, RemainsServer } from './batch-requests.js'
import type { Seed } from './quorumless.js'
import {
  donorsFor,
  findSources,
  historyOf,
  isBeyondRepair,
  planRestart,
  type RebuildSources,
  votersIn,
} from './rebuild-plan.js'
import { isRecordFile } from './record-repair.js'
import { Repair } from './repair.js'
import {
  decodeReportRequest,
  encodeReport,
  type ReplicaReport,
  type ReplicaReports,
  type ReportRequest,
  type Reports,
  survey,
} from './replica-reports.js'
import type { Remains } from './salvage.js'

const surveyMs = 2_000
/** The pause between surveys doubles from the first value to the second. */
const minPauseMs = 100
const maxPauseMs = 2_000
/** The partition counts as lost after this long without enough intact replicas. */
const lostAfterMs = 10_000
/** Copying starts over after this long without a leader. */
const leaderlessMs = 5_000

const seedIsSilent = 'the replica with the most records did not respond: try again'

/** The state with which the next replica starts. It is healthy unless it has `sources`. */
interface Prepared {
  readonly stored: StoredReplica
  readonly sources?: RebuildSources
}

interface RebuildOptions {
  readonly groupId: bigint
  readonly memberId: MemberId
  /** The voters as last known. */
  readonly replicas: readonly MemberId[]
  readonly damage: ReplicaDamage
  /** The damaged replica, if it is running. */
  readonly replica?: Replica | undefined
  readonly storage: PartitionStorage
  readonly fileSystem: FileSystem | undefined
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
 * Repairs a damaged replica, or else replaces it. It then stays out of Raft until it has fenced enough intact replicas into a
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
  #hasNewDamage = false
  /** Set once this replica is chosen as the seed: the first term of the new history. */
  #seedTerm: number | undefined
  /** Set while the replica's files are being repaired in place. */
  #repair: Repair | undefined
  #stopping: Promise<void> | undefined
  #isMarked = false
  #remains: Remains = { term: 0, endOffset: 0, sizeBytes: 0 }
  /** When recovery last seemed possible. */
  #lastProgressMs: number

  constructor(options: RebuildOptions) {
    this.#options = options
    this.#replicas = options.replicas
    this.#addPeers([...options.replicas, ...(options.replica?.state.members ?? [])])
    const { memberId, replica, fileSystem, damage, clock } = options
    this.#lastProgressMs = clock.nowMs()
    if (this.#peers.size === 0) this.#condition = 'lost'
    else if (replica !== undefined && fileSystem !== undefined && isRecordFile(damage.file)) {
      this.#repair = new Repair({ memberId, replica, fileSystem, clock, signal: this.#closing })
      this.#repair.add(damage.file)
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

  /** Called with further damage, in the replica that is being repaired or in its new copy. */
  reportDamage(damage: ReplicaDamage): void {
    this.#hasNewDamage = true
    if (isRecordFile(damage.file)) this.#repair?.add(damage.file)
    else if (this.#repair !== undefined) this.#abandonRepair()
  }

  /** See `PartitionGroups.acceptLoss`. */
  async acceptLoss(onSeed?: (seed: Seed) => Promise<void>): Promise<boolean> {
    const { memberId, clock } = this.#options
    if (this.#condition !== 'lost') return false
    this.#abandonRepair()
    while (this.#condition === 'lost' && this.#transport === undefined) {
      await pause(clock, 10, this.#closing)
      if (this.#closing.aborted) throw this.#closing.reason
    }
    const found = await this.#ask(this.#peers, { kind: 'damaged', term: 0 })
    if (this.#closing.aborted) throw this.#closing.reason
    if (this.#condition !== 'lost') return false
    const isNeeded = !mayRecover(found)
    if (isNeeded) {
      const { seed, term } = planRestart(this.#withOwn(found.reports), this.#replicas)
      await onSeed?.({ id: seed, configurations: [configurationOf(this.#replicas)] })
      if (seed === memberId) this.#seedTerm ??= term
      else if ((await this.#ask([seed], { kind: 'seed', term })).reports.size === 0) {
        throw new MetastoreError('partition-leaderless', seedIsSilent)
      }
    }
    this.#resetStallTimer()
    this.#wake()
    return isNeeded
  }

  /** Resolves once the rebuild no longer uses the storage. The owner stops a started replica. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    await this.#running
  }

  async #run(): Promise<void> {
    const { clock, onFailure } = this.#options
    if (this.#repair === undefined) this.#abandonRepair()
    // Listeners may ask for the status, which needs this object to be registered.
    await Promise.resolve()
    this.#options.onConditionChange(this.#condition)
    if (await this.#repairInPlace()) return this.#enter('healthy')
    do {
      try {
        await this.#mark()
        if (await this.#attempt()) return this.#enter('healthy')
      } catch (error) {
        if (this.#closing.aborted) return
        if (!hasCode(error, 'no-space', 'partition-leaderless')) return onFailure(error)
        await pause(clock, leaderlessMs, this.#closing)
      }
    } while (!this.#closing.aborted)
  }

  /** Returns true if the replica is healthy again without having been replaced. */
  async #repairInPlace(): Promise<boolean> {
    for (let pauseMs = minPauseMs; this.#repair !== undefined; pauseMs = longer(pauseMs)) {
      const outcome = await this.#repair.attempt()
      if (this.#closing.aborted) break
      if (this.#repair?.isDone) {
        this.#options.replica?.rebuilt()
        return true
      }
      if (outcome === 'failed' || (outcome === 'blocked' && this.#isLate)) this.#abandonRepair()
      else if (this.#isLate) this.#enter('lost')
      if (this.#repair !== undefined) await this.#sleep(pauseMs)
    }
    return false
  }

  #abandonRepair(): void {
    this.#repair = undefined
    this.#stopping ??= this.#options.replica?.stop()
    this.#wake()
  }

  /** An interrupted repair leaves no mark: the Raft state is sound, and reads verify checksums. */
  async #mark(): Promise<void> {
    if (this.#isMarked || this.#repair !== undefined) return
    const { groupId, storage, damage, onReplicaStopped } = this.#options
    await this.#stopping
    await storage.markDamaged(groupId, damage)
    onReplicaStopped()
    this.#remains = await storage.remains(groupId)
    this.#isMarked = true
  }

  /** Returns true once a healthy replica is running. */
  async #attempt(): Promise<boolean> {
    if (this.#closing.aborted) return false
    const transport = this.#connect()
    const prepared = await this.#prepare(transport).finally(() => {
      this.#transport = undefined
      this.#seedTerm = undefined
      return transport.close()
    })
    if (prepared === undefined) return false
    const { stored, sources } = prepared
    this.#hasNewDamage = false
    const replica = this.#options.startReplica(stored, sources)
    let isRebuilt = sources === undefined
    try {
      isRebuilt ||= await this.#copy(replica, stored.hardState.term)
    } finally {
      if (!isRebuilt) {
        await replica.stop()
        this.#options.onReplicaStopped()
        this.#lastProgressMs = this.#options.clock.nowMs()
      }
    }
    return isRebuilt
  }

  /** Waits until the stored data can be replaced, and replaces it. Undefined if closing. */
  async #prepare(transport: Transport): Promise<Prepared | undefined> {
    for (let pauseMs = minPauseMs; ; pauseMs = longer(pauseMs)) {
      const found = await this.#ask(this.#peers, { kind: 'damaged', term: 0 })
      const { reports } = found
      if (this.#closing.aborted) return undefined
      if (this.#learn(reports)) continue
      if (this.#seedTerm !== undefined) return this.#salvage(this.#seedTerm, reports, transport)
      if (mayRecover(found)) this.#resetStallTimer()
      else if (this.#isLate || isBeyondRepair(this.#withOwn(reports), this.#replicas)) {
        this.#enter('lost')
      }
      const sources = findSources(reports)
      // No leader would send records to a replica that a move has yet to add, or has removed.
      const isWanted = sources?.group.includes(this.#options.memberId)
      const fenced = sources && isWanted ? await this.#fence(sources) : undefined
      if (fenced !== undefined) return this.#reset(fenced)
      await this.#sleep(pauseMs)
    }
  }

  async #reset(sources: RebuildSources): Promise<Prepared> {
    const { groupId, memberId, storage } = this.#options
    invariant(this.#isMarked, 'a replica is marked as damaged before it is emptied')
    const empty = await storage.reset(groupId)
    // The lost state may have held a vote in this term.
    const hardState = { term: sources.term, vote: memberId, commit: 0 }
    await storage.append(groupId, { checkpoint: undefined, entries: [], hardState, mustSync: true })
    return { stored: { ...empty, hardState }, sources }
  }

  async #salvage(term: number, reports: Reports, transport: Transport): Promise<Prepared> {
    const { groupId: id, memberId, storage, clock } = this.#options
    const replicas = [...new Set([...this.#replicas, memberId])]
    invariant(this.#isMarked, 'a replica is marked as damaged before it is salvaged')
    const { endOffset, intact } = planRestart(this.#withOwn(reports), replicas)
    const options = { transport, clock, timeoutMs: leaderlessMs, signal: this.#closing }
    const batches = intact && allBatchesOf(intact.id, { term: intact.term }, options)
    const remains = donorsFor(memberId, this.#withOwn(reports)).map((donor) => {
      return allBatchesOf(donor, { term: this.#remains.term, ofRemains: true }, options)
    })
    this.#resetStallTimer()
    const stored = await storage.salvage({ id, replicas }, { term, endOffset, batches, remains })
    return { stored: { ...stored, isNew: false } }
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
    while (replica.state.applied.term < term) {
      if (replica.status().leaderId !== noMember) ledMs = clock.nowMs()
      const isStuck = clock.nowMs() - ledMs >= leaderlessMs
      if (isStuck || this.#hasNewDamage || this.#closing.aborted) return false
      await this.#sleep(minPauseMs)
    }
    await replica.sync()
    if (this.#hasNewDamage) return false
    // No other replica has the records that an accepted loss or a recovery has abandoned.
    const isRepair = historyOf(this.#remains.term) === historyOf(term)
    await storage.markRebuilt(groupId, isRepair ? 'repair' : 'other')
    if (this.#hasNewDamage) await storage.markDamaged(groupId, this.#options.damage)
    if (this.#hasNewDamage) return false
    replica.rebuilt()
    return true
  }

  #connect(): Transport {
    const transport = this.#options.connect()
    this.#transport = transport
    const { groupId, storage } = this.#options
    // After an accepted loss, files that were set aside may belong to the abandoned history.
    const includesAside = historyOf(this.#remains.term) === 0
    const remains = new RemainsServer(() => storage.readableBatches(groupId, includesAside))
    transport.start({
      // The replica set may have changed since this replica last knew it.
      receive: ({ from }) => {
        this.#addPeers([from])
        if (this.#condition === 'lost') this.#wake()
      },
      connected: () => {},
      receiveSnapshot: () => Promise.reject(new MetastoreError('partition-not-found')),
      handleRequest: async (from, bytes) => {
        const wanted = decodeBatchRequest(bytes)
        if (wanted?.ofRemains) return remains.serve(wanted.offset)
        if (wanted !== undefined) return emptyBuffer
        const request = decodeReportRequest(bytes)
        if (request === undefined) throw new MetastoreError('partition-not-found')
        this.#addPeers([from])
        if (request.kind === 'seed') {
          this.#seedTerm ??= request.term
          this.#wake()
        }
        return encodeReport(this.#report)
      },
    })
    return transport
  }

  get #report(): ReplicaReport {
    const last = { index: 0, term: 0 }
    const state = this.#seedTerm === undefined ? 'damaged' : 'copying'
    return { ...this.#remains, state, last, applied: last, configurations: [] }
  }

  get #isLate(): boolean {
    return this.#options.clock.nowMs() - this.#lastProgressMs >= lostAfterMs
  }

  #resetStallTimer(): void {
    this.#lastProgressMs = this.#options.clock.nowMs()
    this.#enter('rebuilding')
  }

  #withOwn(reports: Reports): Reports {
    return new Map(reports).set(this.#options.memberId, this.#report)
  }

  async #ask(to: Iterable<MemberId>, request: ReportRequest): Promise<ReplicaReports> {
    const transport = this.#transport
    if (transport === undefined) return { reports: new Map(), hasOldRelease: false }
    const { clock } = this.#options
    return survey(to, request, { transport, clock, timeoutMs: surveyMs, signal: this.#closing })
  }

  /** Returns true if the reports name members that have not been asked. */
  #learn(reports: Reports): boolean {
    this.#replicas = votersIn(reports) ?? this.#replicas
    const before = this.#peers.size
    for (const { configurations } of reports.values())
      this.#addPeers(configurations.flatMap(membersOf))
    return this.#peers.size > before
  }

  #addPeers(members: readonly MemberId[]): void {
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

/** Whether the partition can recover, or may be able to, without accepting a loss. */
function mayRecover({ reports, hasOldRelease }: ReplicaReports): boolean {
  const isCopying = [...reports.values()].some(({ state }) => state === 'copying')
  return hasOldRelease || isCopying || findSources(reports) !== undefined
}

function longer(pauseMs: number): number {
  return Math.min(2 * pauseMs, maxPauseMs)
}
