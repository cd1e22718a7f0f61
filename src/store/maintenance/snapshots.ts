import { createHash } from 'node:crypto'
import { FairBudget } from '../../base/budgets/fair-budget.js'
import { stallMs, TransferProgress } from '../../base/budgets/progress.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Timer } from '../../base/time/clock.js'
import { etcdStorageVersion } from '../../base/version.js'
import { SnapshotResponse } from '../../wire/index.js'
import { encodeSnapshot } from '../backup/index.js'
import type { StoreContext } from '../context.js'
import type { CapturedContents, Pause } from '../mvcc/index.js'
import type { SnapshotCallOptions } from '../store.js'

type SnapshotsParts = Pick<StoreContext, 'state' | 'node' | 'members' | 'clock' | 'nextTurn'>

/** What a snapshot needs in addition, if later log entries are to be replayed on top of it. */
export interface BaseState {
  readonly index: number
  readonly term: number
  readonly revision: number
  readonly compactedRevision: number
  /** The recorded time of the revision, or 0. */
  readonly timeMs: number
  /** What the HashKV and Hash RPCs return for this state. */
  readonly hashes: { readonly keys: number; readonly all: number }
  /** See {@link CapturedContents.applyState}. */
  readonly applyState: Buffer
}

export interface SnapshotOptions extends SnapshotCallOptions {
  /** Called before the first response, with the state at the snapshot's log index. */
  readonly onBaseState?: ((state: BaseState) => void) | undefined
}

/** Snapshots that hold an engine view and buffers. Others wait. */
const maxOpen = 16
/** Open snapshots that encode at once. One that waits for its reader does not count. */
const maxEncoding = 4
const maxBlobBytes = 1024 * 1024

/** Creates backups in etcd's snapshot format. */
export class Snapshots {
  readonly #parts: SnapshotsParts
  readonly #open = new FairBudget(maxOpen)
  readonly #encoding = new FairBudget(maxEncoding)

  constructor(parts: SnapshotsParts) {
    this.#parts = parts
  }

  /** See {@link Store.snapshot}. */
  async *read(options: SnapshotOptions = {}): AsyncGenerator<SnapshotResponse, void> {
    if (options.allowStale !== true) await this.#parts.node.readIndex(options)
    const turn = this.#open.acquire(1, options)
    if (turn !== undefined) await turn
    const source = this.#encode(options)
    let closing: Promise<unknown> | undefined
    const close = () => (closing ??= source.return().finally(() => this.#open.release(1)))
    let stall: Timer | undefined
    const progress = new TransferProgress(this.#parts.clock)
    const watchReader = (): void => {
      stall = this.#parts.clock.schedule(stallMs, () => {
        // A failure to close is thrown when the reader returns.
        if (progress.isStalled && this.#open.waitingCount > 0) close().catch(() => {})
        else watchReader()
      })
    }
    try {
      for (;;) {
        const next = await this.#encoding.run(1, options, () => source.next())
        if (next.done) return
        progress.restart()
        watchReader()
        yield next.value
        progress.advance(next.value.blob.length)
        stall?.cancel()
        if (closing !== undefined) throw stalledError()
      }
    } finally {
      stall?.cancel()
      await close()
    }
  }

  /** Rejects the snapshots that are waiting. */
  close(): void {
    const error = new MetastoreError('server-stopped')
    this.#open.rejectWaiting(error)
    this.#encoding.rejectWaiting(error)
  }

  async *#encode({ signal, onBaseState }: SnapshotOptions): AsyncGenerator<SnapshotResponse, void> {
    const { state, members, nextTurn } = this.#parts
    const pause = async () => {
      await nextTurn()
      if (signal?.aborted) throw signal.reason
    }
    using contents = state.keyValues.capture(pause)
    if (onBaseState !== undefined) onBaseState(await this.#baseState(contents, pause))
    const { appliedIndex, appliedTerm } = contents
    const { sizeBytes, pieces } = await encodeSnapshot(contents, {
      appliedIndex,
      appliedTerm,
      members: members.list(),
    })
    yield* responses(sizeBytes, pieces)
  }

  /** Call in the same tick as `contents` was captured. */
  async #baseState(contents: CapturedContents, pause: Pause): Promise<BaseState> {
    const { keyValues } = this.#parts.state
    const { appliedIndex: index, appliedTerm: term, revision, compactedRevision } = contents
    // `lastTimeMs` may be that of a staged revision.
    const timeMs = keyValues.revisionInfo(revision)?.timeMs || keyValues.lastTimeMs
    const work = [
      keyValues.hashKeyValues(0, pause),
      keyValues.hashAll(pause),
      contents.applyState(),
    ] as const
    // No scan may outlive a failure of another.
    await Promise.allSettled(work)
    const [keys, all, applyState] = await Promise.all(work)
    const hashes = { keys: keys.hash, all: all.hash }
    return { index, term, revision, compactedRevision, timeMs, hashes, applyState }
  }
}

function stalledError(): MetastoreError {
  const message = 'snapshot canceled: its reader stalled while other snapshots were waiting'
  return new MetastoreError('too-many-requests', message)
}

async function* responses(
  sizeBytes: number,
  pieces: AsyncIterable<Buffer>,
): AsyncGenerator<SnapshotResponse, void> {
  const version = etcdStorageVersion
  const hash = createHash('sha256')
  let remainingBytes = sizeBytes
  for await (const piece of pieces) {
    hash.update(piece)
    for (let at = 0; at < piece.length; at += maxBlobBytes) {
      const blob = piece.subarray(at, at + maxBlobBytes)
      remainingBytes -= blob.length
      yield SnapshotResponse.create({ remainingBytes, blob, version })
    }
  }
  yield SnapshotResponse.create({ blob: hash.digest(), version })
}
