// The syntax tree that JSON, YAML and TOML are parsed into. Scalars keep their spelling.

import { quote } from '../base/encoding/quoting.js'
import type { Position } from '../base/encoding/syntax-problems.js'
import { ImportError, importLimits } from './file-entry.js'
import type { ByteString } from './stored-entry.js'
import { fromText } from './utf8.js'

export interface Scalar extends Position {
  /** A `literal` is a number or boolean in JSON's syntax. The text of `binary` is base64. */
  readonly kind: 'string' | 'literal' | 'null' | 'binary'
  readonly text: string
  /** Set for a YAML boolean with capitals: `True` is `true`. */
  readonly json?: string
  /** Set for a string that may be meant as a boolean or number, but would lose its spelling as one: `no`, `0x1F`. */
  readonly isAmbiguous?: boolean
}

export interface List extends Position {
  readonly kind: 'list'
  readonly items: Tree[]
}

export interface Mapping extends Position {
  readonly kind: 'mapping'
  readonly fields: Map<string, Field>
}

/** Has the position of its name. */
export interface Field extends Position {
  readonly value: Tree
}

export type Tree = Scalar | List | Mapping

export function addField({ fields }: Mapping, name: string, field: Field): void {
  if (name.length > importLimits.nameLength) {
    throw new ImportError(
      `a name exceeds the limit of ${importLimits.nameLength} characters`,
      field,
    )
  }
  const first = fields.get(name)
  if (first !== undefined) {
    throw new ImportError(`duplicate key ${quote(name)}, first set at line ${first.line}`, field)
  }
  fields.set(name, field)
}

export function checkDepth(depth: number, place: number | Position): void {
  if (depth <= importLimits.depth) return
  throw new ImportError(`nesting exceeds the limit of ${importLimits.depth} levels`, place)
}

/** Encodes text as UTF-8. An escape such as `\ud800` has no encoding. */
export function encodeText(text: string, place: number | Position): ByteString {
  if (!/\p{Surrogate}/u.test(text)) return fromText(text)
  throw new ImportError('a string contains an unpaired surrogate', place)
}

export function decodeBase64(scalar: Scalar): ByteString {
  const { text } = scalar
  // atob accepts missing padding, which would hide a value that was cut short.
  if (text.replace(/\s+/g, '').length % 4 === 0) {
    try {
      return atob(text)
    } catch {
      // Reported below.
    }
  }
  throw new ImportError('a string is not valid base64', scalar)
}
