import { emptyBuffer, prefixRange, toByteString } from '../base/encoding/bytes.js'
import { type PrefixUse, widePrefixProblem } from '../transfer/keys/prefix-rule.js'
import { textBytes } from './values.js'

/** A single key, or the keys from `key` up to but excluding `rangeEnd`. */
export interface KeyRange {
  readonly key: Buffer
  readonly rangeEnd?: Buffer
}

/** Converts between the keys that a program uses and stored keys, which start with the namespace. */
export class KeyCodec {
  readonly #namespace: Buffer

  constructor(namespace: Buffer = emptyBuffer) {
    this.#namespace = namespace
  }

  /** @throws TypeError if `key` is not a well-formed string; `what` names it in the message */
  encode(key: string, what = 'the key'): Buffer {
    const bytes = textBytes(key, what)
    return this.#namespace.length === 0 ? bytes : Buffer.concat([this.#namespace, bytes])
  }

  /** `stored` must be in the namespace. */
  decode(stored: Buffer): string {
    return stored.toString('utf8', this.#namespace.length)
  }

  /** Returns the range of stored keys that start with `prefix`. */
  range(prefix: string): Required<KeyRange> {
    return prefixRange(toByteString(this.encode(prefix, 'the prefix')))
  }

  /** @throws TypeError if the prefix may come from an unset variable, and `all` is not set */
  rejectWide(prefix: string, use: PrefixUse, all = false): void {
    const problem = widePrefixProblem(toByteString(this.encode(prefix, 'the prefix')), use)
    if (problem === undefined || all) return
    throw new TypeError(`${problem}; check for an unset variable, or pass { all: true }`)
  }

  /** Returns the codec of a nested namespace. */
  within(prefix: string): KeyCodec {
    return new KeyCodec(this.encode(prefix, 'the namespace'))
  }
}
