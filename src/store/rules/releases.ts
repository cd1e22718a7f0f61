import { type ByteString, toByteString } from '../../base/encoding/bytes.js'
import type { Command, RequestOp } from '../../wire/index.js'
import type { KeyValueState } from '../mvcc/index.js'
import { factsOf, type KeyReader } from '../mvcc/reads/key-reader.js'
import type { Readable } from '../mvcc/reads/range.js'
import type { Steps } from '../mvcc/steps.js'
import { chosenOperations } from '../mvcc/writes/txn.js'

/**
 * Recognizes a *release*: the deletion of one leased key, by which a client unlocks, resigns or stops
 * waiting. If it were rejected, the key would block everyone behind it for as long as its lease lives.
 *
 * Only a write that will delete the key counts, and only one at a time. So there are no more releases
 * than leased keys, whose puts have passed the rate limit.
 */
export class Releases {
  readonly #keyValues: Pick<KeyValueState, 'compare'>
  readonly #claimed = new Set<ByteString>()

  constructor(keyValues: Pick<KeyValueState, 'compare'>) {
    this.#keyValues = keyValues
  }

  /**
   * Returns undefined unless the command is a release in this member's state. Dispose of the result
   * once the write has settled.
   */
  claim(command: Command): Disposable | undefined | Promise<Disposable | undefined> {
    const key = onlyDeletedKey(command)
    if (key === undefined) return undefined
    return this.#keyValues.compare((...read) => this.#claim(...read, key), command)
  }

  *#claim(
    reader: KeyReader,
    readable: Readable,
    { txn }: Command,
    key: Buffer,
  ): Steps<Disposable | undefined> {
    const record = reader.index.find(key)
    const version = reader.index.versionAt(record, readable.revision)
    if (version < 0 || factsOf(reader, record, version).lease === 0n) return undefined
    if (txn !== undefined) {
      const chosen = yield* chosenOperations(reader, readable, txn)
      if (!chosen.some(({ requestDeleteRange }) => requestDeleteRange)) return undefined
    }
    const name = toByteString(key)
    if (this.#claimed.has(name)) return undefined
    this.#claimed.add(name)
    return { [Symbol.dispose]: () => this.#claimed.delete(name) }
  }
}

/** Enough to compare the key's value, lease and revisions, and to read it. */
const maxTxnParts = 8

/** The key that a command deletes, if it otherwise only compares or reads a few single keys. */
export function onlyDeletedKey({ deleteRange, txn }: Command): Buffer | undefined {
  if (txn === undefined) return deleteRange?.rangeEnd.length === 0 ? deleteRange.key : undefined
  const { compare, success, failure } = txn
  if (compare.length + success.length + failure.length > maxTxnParts) return undefined
  const [write, ...others] = [...success, ...failure].filter((each) => !readsOneKey(each))
  const deletion = others.length === 0 ? write?.requestDeleteRange : undefined
  if (deletion === undefined) return undefined
  return [deletion, ...compare].every(({ rangeEnd }) => rangeEnd.length === 0)
    ? deletion.key
    : undefined
}

function readsOneKey({ requestRange }: RequestOp): boolean {
  return requestRange?.rangeEnd.length === 0
}
