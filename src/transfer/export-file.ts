import { importLimits } from './file-entry.js'
import type { ByteString, StoredEntry } from './stored-entry.js'
import { toText } from './utf8.js'

export type ExportFormat = 'json' | 'yaml'

/** The field that identifies an export file. Its value is the format version. */
export const exportMarker = 'metastoreExport'
export const exportVersion = 1

/** Characters that YAML forbids, that editors drop, or that a terminal would interpret. */
const unprintable = /[\x7f-\x9f\u2028-\u202e\u2066-\u2069\ufeff\ufffd-\uffff]/g

export function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}

/** A string that means the same in JSON, TOML and every version of YAML. */
export function quotedString(text: string): string {
  return JSON.stringify(text).replace(unprintable, unicodeEscape)
}

/** An upper bound for one exported entry. */
const yamlTokensPerKey = 25

/** Whether an export of this size is within the limits for importing. */
export function fitsImport(format: ExportFormat, keys: number, bytes: number): boolean {
  if (format === 'json') return keys <= importLimits.keys && bytes <= importLimits.bytes
  return keys * yamlTokensPerKey < importLimits.yamlTokens && bytes <= importLimits.yamlBytes
}

/** Writes an export file in pieces: `start`, `entry` for each key, then `end`. */
export class ExportWriter {
  readonly #isJson: boolean
  #isEmpty = true

  constructor(format: ExportFormat) {
    this.#isJson = format === 'json'
  }

  start(prefix: ByteString, revision: number): string {
    const fields = [
      this.#field(exportMarker, exportVersion),
      this.#bytes('prefix', prefix),
      this.#field('revision', revision),
    ]
    return this.#isJson
      ? `{\n  ${fields.join(',\n  ')},\n  "entries": [`
      : `${fields.join('\n')}\nentries:`
  }

  entry({ key, value, isLeased }: Omit<StoredEntry, 'modRevision'>): string {
    const fields = [this.#bytes('key', key), this.#bytes('value', value)]
    if (isLeased) fields.push(this.#field('leased', true))
    const comma = this.#isEmpty ? '' : ','
    this.#isEmpty = false
    return this.#isJson
      ? `${comma}\n    { ${fields.join(', ')} }`
      : `\n  - ${fields.join('\n    ')}`
  }

  /** A truncated YAML file is often still valid, so the last line marks the end. */
  end(): string {
    if (this.#isJson) return `${this.#isEmpty ? '' : '\n  '}],\n  "complete": true\n}\n`
    return `${this.#isEmpty ? ' []' : ''}\ncomplete: true\n`
  }

  #bytes(name: string, bytes: ByteString): string {
    const text = toText(bytes)
    return text === undefined ? this.#field(`${name}Base64`, btoa(bytes)) : this.#field(name, text)
  }

  /** A JSON scalar means the same in every version of YAML. */
  #field(name: string, value: string | number | boolean): string {
    const json = typeof value === 'string' ? quotedString(value) : String(value)
    return this.#isJson ? `"${name}": ${json}` : `${name}: ${json}`
  }
}
