import { logBackgroundError } from '../../../base/logging/logger.js'
import type { Entry, LogPosition, MemberId, Message } from '../../raft/index.js'
import type { CommittedEntries, CommittedReader } from '../../wal/log-storage.js'
import type { NodeContext } from '../context.js'

type AppendResponse = Extract<Message, { type: 'append-response' }>

const maxAppendBytes = 1024 * 1024
/** No more is read while this much is unacknowledged. */
const maxBytesInFlight = 4 * 1024 * 1024
/** Counted per entry, so that the limits also hold for tiny entries. */
const entryOverheadBytes = 128
/** After this long without progress, an empty append checks whether earlier ones were lost. */
const probeIntervalMs = 300
/** After this long without progress, Raft takes over and waits for the follower to respond. */
const progressTimeoutMs = 10_000

interface LogSenderOptions
  extends Pick<
    NodeContext,
    'memberId' | 'raft' | 'log' | 'clock' | 'transport' | 'catchUpBytes' | 'logger' | 'onFailure'
  > {
  /** Called for a follower whose entries cannot be read from the WAL. */
  readonly sendSnapshot: (to: MemberId) => void
}

/**
 * Sends followers the entries that have left the in-memory log but are still in the WAL.
 *
 * Raft regards such a follower as waiting for a snapshot: it sends no appends, but records
 * acknowledgements, and resumes once they reach its log. The follower sees ordinary appends.
 */
export class LogSender {
  readonly #options: LogSenderOptions
  readonly #transfers = new Map<MemberId, LogTransfer>()
  readonly #reads = new Set<Promise<void>>()

  constructor(options: LogSenderOptions) {
    this.#options = options
  }

  /** Called with the followers that are behind the in-memory log. */
  request(members: readonly MemberId[]): void {
    for (const to of members) {
      this.#transfers.get(to)?.end()
      if (this.#options.catchUpBytes === 0) this.#options.sendSnapshot(to)
      else this.#transfers.set(to, new LogTransfer(this.#options, to, this.#reads))
    }
  }

  /** Called after Raft has processed the response. */
  responded(response: AppendResponse): void {
    this.#transfers.get(response.from)?.responded(response)
  }

  tick(nowMs: number): void {
    for (const [to, transfer] of this.#transfers) {
      transfer.tick(nowMs)
      if (transfer.isEnded) this.#transfers.delete(to)
    }
  }

  /** Cancels all transfers and waits for their reads. Idempotent. */
  async close(): Promise<void> {
    for (const transfer of this.#transfers.values()) transfer.end()
    await Promise.all(this.#reads)
  }
}

interface Append extends CommittedEntries {
  readonly last: LogPosition
  readonly bytes: number
}

/** Every follower accepts an empty append here, and responds with its commit index. */
const logStart: LogPosition = { index: 0, term: 0 }

/** Sends one follower the entries after its commit index, up to which the logs cannot differ. */
class LogTransfer {
  isEnded = false
  readonly #options: LogSenderOptions
  readonly #to: MemberId
  readonly #term: number
  readonly #reads: Set<Promise<void>>
  #reader: CommittedReader | undefined
  #isReading = false
  #inFlight: Append[] = []
  #lastSent = logStart
  #match = 0
  #progressAtMs: number
  #probeAtMs: number

  constructor(options: LogSenderOptions, to: MemberId, reads: Set<Promise<void>>) {
    this.#options = options
    this.#to = to
    this.#reads = reads
    this.#term = options.raft.term
    this.#progressAtMs = options.clock.nowMs()
    this.#probeAtMs = this.#progressAtMs
    this.tick(this.#progressAtMs)
  }

  responded({ term, index, reject }: AppendResponse): void {
    if (term !== this.#term || !this.#continues()) return
    if (reject) {
      // Only the probe counts, or one loss would cause a resend for each append after it.
      if (index === this.#lastSent.index) for (const append of this.#inFlight) this.#send(append)
      return
    }
    if (index > this.#match) this.#progressed()
    this.#match = Math.max(this.#match, index)
    this.#inFlight = this.#inFlight.filter(({ last }) => last.index > index)
    // A member without any data needs the state, not its history.
    if (this.#match > 0) this.#reader ??= this.#options.log.readAfter(this.#match)
    if (this.#reader === undefined) this.#fallBack()
    else this.#startReading()
  }

  tick(nowMs: number): void {
    if (!this.#continues() || this.#isReading) return
    if (nowMs - this.#progressAtMs >= progressTimeoutMs) {
      this.end()
      this.#options.raft.reportSnapshot(this.#to, false)
    } else if (nowMs >= this.#probeAtMs) {
      this.#probeAtMs = nowMs + probeIntervalMs
      this.#send({ previous: this.#lastSent, entries: [] })
    }
  }

  end(): void {
    this.isEnded = true
    this.#inFlight = []
    this.#reader = undefined
  }

  /** Ends the transfer if leadership was lost, or the follower has caught up or was removed. */
  #continues(): boolean {
    if (this.isEnded) return false
    const { raft } = this.#options
    const isBehind = raft
      .progress()
      .some(({ id, state }) => id === this.#to && state === 'snapshot')
    if (!isBehind || raft.term !== this.#term) this.end()
    return !this.isEnded
  }

  #progressed(): void {
    this.#progressAtMs = this.#options.clock.nowMs()
    this.#probeAtMs = this.#progressAtMs + probeIntervalMs
  }

  #fallBack(): void {
    this.end()
    this.#options.sendSnapshot(this.#to)
  }

  #startReading(): void {
    if (this.#isReading) return
    const reading = this.#fillWindow()
      .catch(this.#options.onFailure)
      .finally(() => this.#reads.delete(reading))
    this.#reads.add(reading)
  }

  async #fillWindow(): Promise<void> {
    const { raft, logger } = this.#options
    this.#isReading = true
    while (this.#reader !== undefined && this.#hasRoom) {
      const { applied } = raft.logStatus
      if (Math.max(this.#match, this.#lastSent.index) >= applied) break
      const read = await this.#reader.read(applied).catch((error: unknown) => {
        if (this.isEnded) return undefined
        logBackgroundError(logger, `reading the WAL for member ${this.#to.toString(16)}`, error)
        return undefined
      })
      if (!this.#continues()) break
      if (read === undefined) this.#fallBack()
      else this.#sendNew(read)
    }
    this.#isReading = false
  }

  get #hasRoom(): boolean {
    return this.#inFlight.reduce((sum, { bytes }) => sum + bytes, 0) < maxBytesInFlight
  }

  #sendNew(read: CommittedEntries): void {
    // The time spent reading is not the follower's delay.
    if (this.#inFlight.length === 0) this.#progressed()
    for (const append of appendsOf(read)) {
      this.#lastSent = append.last
      if (append.last.index <= this.#match) continue
      this.#inFlight.push(append)
      this.#send(append)
    }
  }

  #send({ previous, entries }: CommittedEntries): void {
    const { transport, memberId } = this.#options
    transport?.send([
      {
        type: 'append-request',
        from: memberId,
        to: this.#to,
        term: this.#term,
        previousIndex: previous.index,
        previousTerm: previous.term,
        entries,
        commit: previous.index + entries.length,
      },
    ])
  }
}

/** Splits entries into appends of {@link maxAppendBytes}. A single entry may be larger. */
function* appendsOf({ previous, entries }: CommittedEntries): Generator<Append> {
  let before = previous
  let start = 0
  let bytes = 0
  for (let end = 1; end <= entries.length; end++) {
    const { index, term, data } = entries[end - 1] as Entry
    bytes += data.length + entryOverheadBytes
    const next = entries[end]
    if (next !== undefined && bytes + next.data.length <= maxAppendBytes) continue
    const last = { index, term }
    yield { previous: before, entries: entries.slice(start, end), last, bytes }
    before = last
    start = end
    bytes = 0
  }
}
