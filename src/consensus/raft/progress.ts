import { invariant } from '../../base/errors/errors.js'
import { membersOf, reachedByQuorum } from './quorum.js'
import type { Configuration, MemberId } from './types.js'

/**
 * The leader's view of one member's replication progress.
 *
 * `probe`: finding the last matching entry, one append at a time.
 * `replicate`: the logs match before `next`, and appends are pipelined up to a limit.
 * `snapshot`: the next entry is compacted. No appends are sent until the snapshot transfer
 * finishes.
 */
export class Progress {
  /** The last index known to be durable on the member and to match the leader's log. */
  match = 0
  /** The index of the next entry to send. */
  next: number
  state: 'probe' | 'replicate' | 'snapshot' = 'probe'
  /** In `probe`, whether an append is awaiting a response. */
  probeSent = false
  /** Forces an append even without new entries, because an earlier one may have been lost. */
  mustSendAppend = false
  /** The commit index in the last append, or the index of its permit. */
  sentCommit = 0
  /** The latest ReadIndex round that the member has confirmed. */
  confirmedReadRound = 0
  /** Whether the member has responded since the last quorum check. */
  recentActive = false
  /** Whether the member responded during the previous quorum check interval. */
  wasActive = false
  /** Whether the next Ready must list the member in `snapshotTargets`. */
  needsSnapshot = false
  /** Index of the snapshot in flight, or 0. */
  snapshotIndex = 0
  readonly inflights: Inflights
  /** Index range that contains the member's forwarded proposals whose commit was not sent yet. */
  #firstForwarded = 0
  #lastForwarded = 0
  /** The commit index that the member's latest read waits for. */
  #readIndex = 0

  constructor(next: number, limits: InflightLimits) {
    this.next = next
    this.inflights = new Inflights(limits)
  }

  /** Whether the member responded, or was added, within the last two quorum check intervals. */
  get isActive(): boolean {
    return this.recentActive || this.wasActive
  }

  /** `lastIndex` is the leader's last index, and `commit` is the commit index to propagate. */
  shouldSendAppend(lastIndex: number, commit: number): boolean {
    if (this.state === 'snapshot') return false
    if (this.state === 'probe') return !this.probeSent
    if (this.inflights.isFull) return this.mustSendAppend
    return this.next <= lastIndex || this.sentCommit < commit || this.mustSendAppend
  }

  /** Records that the entries from `first` to `last` are proposals that the member forwarded. */
  forwarded(first: number, last: number): void {
    if (this.sentCommit >= this.#lastForwarded) this.#firstForwarded = first
    this.#lastForwarded = last
  }

  /** Records that a read on the member waits until `index` is committed there. */
  readsAt(index: number): void {
    this.#readIndex = index
  }

  /** Whether a request on the member may be waiting to learn of `commit`. */
  awaitsCommit(commit: number): boolean {
    if (this.sentCommit < this.#readIndex) return true
    return commit >= this.#firstForwarded && this.sentCommit < this.#lastForwarded
  }

  /** When the in-flight limit is reached, appends are sent empty. */
  get maySendEntries(): boolean {
    return this.state === 'probe' || !this.inflights.isFull
  }

  /** Records an append with `bytes` of entries up to `nextIndex` - 1. */
  sent(nextIndex: number, bytes: number, commit: number): void {
    if (this.state === 'probe') {
      this.probeSent = true
    } else if (nextIndex > this.next) {
      this.inflights.add(nextIndex - 1, bytes)
      this.next = nextIndex
    }
    this.sentCommit = commit
    this.mustSendAppend = false
  }

  /**
   * Records that the member has all entries up to `index`. `firstIndex` is the leader's first
   * uncompacted index.
   */
  accepted(index: number, firstIndex: number): void {
    if (index < this.match) return
    this.match = index
    this.next = Math.max(this.next, index + 1)
    this.inflights.freeTo(index)
    if (this.state === 'snapshot' && index + 1 < firstIndex) return
    if (this.state !== 'replicate') {
      this.#enter('replicate')
      this.next = index + 1
    }
    this.probeSent = false
  }

  /**
   * Records a rejected append after `index`. No entry after `hint` can match. Stale rejections are
   * ignored.
   */
  rejected(index: number, hint: number, firstIndex: number): void {
    if (index <= this.match || this.state === 'snapshot') return
    if (this.state === 'probe' && index !== this.next - 1) return
    this.#enter('probe')
    this.next = Math.max(Math.min(index, hint + 1), this.match + 1)
    invariant(this.next > this.match, 'matched entries are not resent')
    if (this.next >= firstIndex) return
    this.#enter('snapshot')
    this.needsSnapshot = true
  }

  /**
   * Handles compaction of the entries before `firstIndex`. The member may already have them, so the
   * leader probes before sending a snapshot.
   */
  compacted(firstIndex: number): void {
    if (this.next >= firstIndex || this.state === 'snapshot') return
    this.#enter('probe')
    this.next = firstIndex
  }

  snapshotSent(index: number): void {
    invariant(this.state === 'snapshot', 'a snapshot is sent only to a member that needs one')
    this.needsSnapshot = false
    this.snapshotIndex = index
  }

  /**
   * Records a snapshot's success or failure. Either report may be wrong, so the leader waits for a
   * heartbeat response and then probes.
   */
  snapshotReported(arrived: boolean): void {
    if (this.state !== 'snapshot') return
    const next = arrived ? Math.max(this.match, this.snapshotIndex) + 1 : this.match + 1
    this.#enter('probe')
    this.next = next
    this.probeSent = true
  }

  /** The member is alive, so its unacknowledged appends may have been lost. */
  heartbeatAcknowledged(lastIndex: number): void {
    this.probeSent = false
    if (this.match < lastIndex) this.mustSendAppend = true
  }

  #enter(state: Progress['state']): void {
    this.state = state
    this.probeSent = false
    this.needsSnapshot = false
    this.snapshotIndex = 0
    this.inflights.reset()
  }
}

export interface InflightLimits {
  readonly maxAppendsInFlight: number
  readonly maxBytesInFlight: number
}

/** A member's unacknowledged non-empty appends, oldest first. */
class Inflights {
  readonly #limits: InflightLimits
  #appends: { readonly lastIndex: number; readonly bytes: number }[] = []
  #bytes = 0

  constructor(limits: InflightLimits) {
    this.#limits = limits
  }

  get count(): number {
    return this.#appends.length
  }

  get isFull(): boolean {
    const { maxAppendsInFlight, maxBytesInFlight } = this.#limits
    return this.#appends.length >= maxAppendsInFlight || this.#bytes >= maxBytesInFlight
  }

  add(lastIndex: number, bytes: number): void {
    this.#appends.push({ lastIndex, bytes })
    this.#bytes += bytes
  }

  /** Frees the appends acknowledged up to `index`. */
  freeTo(index: number): void {
    while (true) {
      const [oldest] = this.#appends
      if (oldest === undefined || oldest.lastIndex > index) return
      this.#appends.shift()
      this.#bytes -= oldest.bytes
    }
  }

  reset(): void {
    this.#appends = []
    this.#bytes = 0
  }
}

/**
 * Tracks the {@link Progress} of every member, including the leader, and computes quorum values.
 */
export class ProgressTracker {
  readonly #own: Progress
  readonly #ownId: MemberId
  readonly #limits: InflightLimits
  #progress = new Map<MemberId, Progress>()
  #configuration: Configuration

  constructor(
    configuration: Configuration,
    own: MemberId,
    lastIndex: number,
    limits: InflightLimits,
  ) {
    this.#configuration = configuration
    this.#ownId = own
    this.#limits = limits
    this.#own = new Progress(lastIndex + 1, limits)
    this.setConfiguration(configuration, lastIndex)
    invariant(this.#progress.has(own), 'a leader is a member')
    for (const progress of this.#progress.values()) progress.recentActive = false
  }

  /**
   * A new member is considered active until the next quorum check, since it has had no time to
   * respond.
   */
  setConfiguration(configuration: Configuration, lastIndex: number): void {
    const before = this.#progress
    this.#configuration = configuration
    this.#progress = new Map()
    for (const id of membersOf(configuration)) {
      this.#progress.set(
        id,
        id === this.#ownId ? this.#own : (before.get(id) ?? this.#newProgress(lastIndex)),
      )
    }
  }

  get own(): Progress {
    return this.#own
  }

  get(id: MemberId): Progress | undefined {
    return this.#progress.get(id)
  }

  /** Records that the leader's own log is durable up to `index`. */
  ownLogStable(index: number): void {
    this.#own.accepted(index, 0)
  }

  /** Every member but the leader, in the order of the configuration. */
  *others(): Generator<[MemberId, Progress]> {
    for (const row of this.#progress) if (row[1] !== this.#own) yield row
  }

  /** The last index that is durable on a quorum. */
  quorumMatchIndex(): number {
    return reachedByQuorum(this.#configuration, (id) => this.#progress.get(id)?.match ?? 0)
  }

  /** Whether a quorum has responded since the last call. */
  takeQuorumActive(): boolean {
    const active = (id: MemberId) => (this.#progress.get(id)?.recentActive === true ? 1 : 0)
    this.#own.recentActive = true
    const quorumActive = reachedByQuorum(this.#configuration, active) === 1
    for (const progress of this.#progress.values()) {
      progress.wasActive = progress.recentActive
      progress.recentActive = false
    }
    return quorumActive
  }

  /** The latest ReadIndex round that a quorum has confirmed. */
  quorumReadRound(): number {
    return reachedByQuorum(
      this.#configuration,
      (id) => this.#progress.get(id)?.confirmedReadRound ?? 0,
    )
  }

  #newProgress(lastIndex: number): Progress {
    const progress = new Progress(lastIndex + 1, this.#limits)
    progress.recentActive = true
    return progress
  }
}
