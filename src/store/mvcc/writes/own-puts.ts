import { firstIndex } from '../../../base/collections/collections.js'
import type { PutRequest, TxnRequest } from '../../../wire/index.js'
import type { KeySpan } from '../key-index/key-index.js'

/** The puts in both branches of a transaction, whose keys its later ranges may scan. */
export class OwnPuts {
  /** In key order. */
  readonly #puts: readonly PutRequest[]
  /** The size of the first n puts. */
  readonly #bytesBefore: number[] = [0]

  constructor(txn: TxnRequest) {
    this.#puts = putsOf(txn, []).sort((left, right) => Buffer.compare(left.key, right.key))
    let bytes = 0
    for (const { key, value } of this.#puts) {
      bytes += key.length + value.length
      this.#bytesBefore.push(bytes)
    }
  }

  within({ start, end }: KeySpan): { readonly keys: number; readonly bytes: number } {
    const from = this.#firstFrom(start)
    const to = Math.max(from, end === undefined ? this.#puts.length : this.#firstFrom(end))
    const bytes = (this.#bytesBefore[to] as number) - (this.#bytesBefore[from] as number)
    return { keys: to - from, bytes }
  }

  #firstFrom(key: Uint8Array): number {
    const puts = this.#puts
    return firstIndex(puts.length, (at) => Buffer.compare((puts[at] as PutRequest).key, key) >= 0)
  }
}

function putsOf({ success, failure }: TxnRequest, puts: PutRequest[]): PutRequest[] {
  for (const { requestPut, requestTxn } of [...success, ...failure]) {
    if (requestPut !== undefined) puts.push(requestPut)
    else if (requestTxn !== undefined) putsOf(requestTxn, puts)
  }
  return puts
}
