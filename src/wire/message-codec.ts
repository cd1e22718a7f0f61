import type { Codec } from '../base/encoding/bytes.js'
import type { Reader } from './reader.js'
import type { Writer } from './writer.js'

/** The codec of a generated message, which can also be nested in another message. */
export interface MessageCodec<T> extends Codec<T> {
  /** Creates a message, using proto3 defaults for fields missing from `init`. */
  create(init?: Partial<T>): T
  /** Reads up to the reader's current limit. */
  read(reader: Reader): T
  /** Writes the fields in reverse order, without the message's own tag and length. */
  write(message: T, writer: Writer): void
}

/** Lets a codec take the literals of older programs, which lack the fields named by `Added`. */
export interface OlderLiterals<T, Added> {
  encode(message: Omissible<T, Added>): Buffer
  write(message: Omissible<T, Added>, writer: Writer): void
}

type Omissible<T, Added> = T extends Uint8Array | { readonly encoded: unknown }
  ? T
  : T extends readonly (infer Element)[]
    ? readonly Omissible<Element, Added>[]
    : T extends object
      ? { [Name in keyof T as Exclude<Name, Added>]: Omissible<T[Name], Added> } & Partial<
          Pick<T, Added & keyof T>
        >
      : T
