import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { KeyValue, RequestOp } from '../../wire/index.js'
import type { Read } from '../live/live-session.js'

/** A change at the destination, with the destination's revision. */
interface Change {
  readonly key: Buffer
  readonly revision: number
  readonly isPut: boolean
}

export class DestinationLostError extends MetastoreError {
  constructor() {
    super('cluster-mismatch', 'the destination has lost changes that were copied')
  }
}

/**
 * Notices that a mirror's destination was emptied, restored or replaced, which always loses its
 * latest change. Other clients' writes and compactions are not mistaken for that.
 */
export class DestinationCheck {
  #latest: Change | undefined
  #latestPut: Change | undefined
  /** Reveals a loss after which the revisions happen to continue, or only deletions were copied. */
  #earlierPut: Change | undefined
  #isWriting = false

  /** Takes a key that the destination already has. */
  add({ key, modRevision: revision }: KeyValue): void {
    if (revision > (this.#latest?.revision ?? 0)) this.#record({ key, revision, isPut: true })
  }

  /**
   * Records a transaction. `commit` runs it, and returns its revision.
   * @throws DestinationLostError
   */
  async write(
    operations: readonly RequestOp[],
    commit: () => Promise<number | undefined>,
    read: Read,
  ): Promise<void> {
    this.#isWriting = true
    try {
      const revision = await commit()
      const put = operations.find(({ requestPut }) => requestPut)?.requestPut
      const key = (put ?? operations[0]?.requestDeleteRange)?.key
      if (revision === undefined || key === undefined) return
      const previous = this.#latest
      if (previous !== undefined && revision !== previous.revision + 1) {
        // Deleting a missing key takes no revision.
        if (revision === previous.revision && put === undefined) return
        const isKept =
          revision > previous.revision && (await find(previous, read, revision - 1)) === 'kept'
        if (!isKept) throw new DestinationLostError()
      }
      this.#record({ key, revision, isPut: put !== undefined })
    } finally {
      this.#isWriting = false
    }
  }

  /**
   * Reads the destination, at `anyKey` if it has no changes yet.
   * @throws DestinationLostError
   */
  async confirm(read: Read, anyKey: Buffer): Promise<void> {
    const latest = this.#latest
    const latestPut = this.#latestPut
    const earlier = this.#earlierPut
    const [ofLatest, ofEarlier] = await Promise.all([
      latest ? find(latest, read) : read({ key: anyKey, countOnly: true }),
      earlier && earlier !== latest ? find(earlier, read) : undefined,
    ])
    const isIdle = !this.#isWriting && this.#latest === latest
    if (ofLatest === 'lost' || ofEarlier === 'lost' || (ofLatest === 'absent' && isIdle)) {
      throw new DestinationLostError()
    }
    this.#earlierPut = latestPut ?? this.#earlierPut
  }

  #record(change: Change): void {
    this.#latest = change
    if (!change.isPut) return
    this.#latestPut = change
    this.#earlierPut ??= change
  }
}

/** Looks for a change as of revision `at`. An `absent` key was either lost or deleted later. */
async function find(change: Change, read: Read, at = 0): Promise<'kept' | 'lost' | 'absent'> {
  const expected = change.isPut ? change.revision : 0
  /** The key's mod revision, 0 without the key, -1 without the revision, undefined if compacted. */
  const modifiedAt = async (revision: number): Promise<number | undefined> => {
    try {
      const { header, kvs } = await read({ key: change.key, revision, keysOnly: true })
      return (header?.revision ?? 0) < change.revision ? -1 : (kvs[0]?.modRevision ?? 0)
    } catch (error) {
      if (hasCode(error, 'future-revision')) return -1
      if (hasCode(error, 'compacted')) return undefined
      throw error
    }
  }
  const now = await modifiedAt(at)
  // A compaction that overtakes the read leaves no evidence of a loss.
  if (now === expected || now === undefined) return 'kept'
  const then = await modifiedAt(change.revision)
  if (then === undefined && now === 0) return 'absent'
  return (then === undefined ? now > change.revision : then === expected) ? 'kept' : 'lost'
}
