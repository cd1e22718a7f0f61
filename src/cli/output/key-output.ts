import { isUtf8 } from 'node:buffer'
import { type ByteString, fromByteString } from '../../base/encoding/bytes.js'
import { escapeControls } from '../../base/encoding/quoting.js'
import { toHexId } from '../../base/ids.js'
import type { KeyValue } from '../../wire/index.js'

const newline = Buffer.from('\n')

/** Formats keys and values: escaped for a terminal, otherwise byte for byte. */
export class KeyOutput {
  readonly #output: { write(data: Buffer): unknown; readonly isTTY?: boolean }
  #parts: Buffer[] = []
  /** The last array element, which waits for the next to decide its comma. */
  #held: string | undefined

  constructor(output: { write(data: Buffer): unknown; readonly isTTY?: boolean }) {
    this.#output = output
  }

  line(data: Buffer | string): void {
    const bytes = typeof data === 'string' ? Buffer.from(data) : data
    this.#parts.push(this.#output.isTTY ? Buffer.from(readable(bytes)) : bytes, newline)
  }

  /** Adds to a JSON array with one element per line. */
  element(value: unknown): void {
    this.line(this.#held === undefined ? '[' : `${this.#held},`)
    this.#held = JSON.stringify(value)
  }

  endArray(): void {
    if (this.#held !== undefined) this.line(this.#held)
    this.line(this.#held === undefined ? '[]' : ']')
  }

  /** Prints a value that is the whole output, so a terminal can show its line breaks. */
  soleValue(value: Buffer): void {
    if (!this.#output.isTTY) this.#parts.push(value)
    else if (!isUtf8(value)) this.line(value)
    else for (const line of value.toString().replace(/\n$/, '').split('\n')) this.line(line)
  }

  /** Writes everything so far at once, since a write per key is a system call per key. */
  flush(): void {
    if (this.#parts.length > 0) this.#output.write(Buffer.concat(this.#parts))
    this.#parts = []
  }
}

function readable(bytes: Buffer): string {
  if (isUtf8(bytes)) return escapeControls(bytes.toString())
  return bytes
    .toString('latin1')
    .replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`)
}

/** Returns data as a JSON field. If it is not UTF-8, the field's name ends in `Base64`. */
export function dataField(name: string, bytes: Buffer): Record<string, string> {
  if (isUtf8(bytes)) return { [name]: bytes.toString() }
  return { [`${name}Base64`]: bytes.toString('base64') }
}

export function keyField(key: ByteString): Record<string, string> {
  return dataField('key', fromByteString(key))
}

/** Returns the fields that `--json` prints. */
export function jsonOf(keyValue: KeyValue, hasValue: boolean): Record<string, unknown> {
  const { key, value, modRevision, createRevision, version, lease } = keyValue
  const fields: Record<string, unknown> = dataField('key', key)
  if (hasValue) Object.assign(fields, dataField('value', value))
  fields.revision = modRevision
  // A deletion has neither.
  if (version > 0) Object.assign(fields, { createRevision, version })
  if (lease !== 0n) fields.lease = toHexId(BigInt.asUintN(64, lease))
  return fields
}
