// In .env and .properties files, the last value of a name wins.

import { Allowance, type FileEntry, ImportError, importLimits } from './file-entry.js'
import { quoteKey } from './utf8.js'

/** Collects one entry per name, in the order of their first lines. */
export class LastValues {
  readonly entries: FileEntry[] = []
  readonly #positions = new Map<string, number>()
  #firstRepeat: FileEntry | undefined
  #repeats = 0

  /** Returns the entry that this one replaces. */
  add(entry: FileEntry): FileEntry | undefined {
    const at = this.#positions.get(entry.key) ?? this.entries.length
    const earlier = this.entries[at]
    this.entries[at] = entry
    // Longer keys hash badly. They are counted, and checked for duplicates, when they are placed.
    if (entry.key.length <= importLimits.nameLength) this.#positions.set(entry.key, at)
    if (earlier === undefined) return undefined
    this.#firstRepeat ??= entry
    this.#repeats++
    return earlier
  }

  /** @param model a reader of the format that has the same rule */
  warnings(model: string): string[] {
    const entry = this.#firstRepeat
    if (entry === undefined) return []
    return [
      `line ${entry.line}: ${nameOf(entry)} is set again; as in ${model}, the last value is used (repeats in the file: ${this.#repeats})`,
    ]
  }
}

/** @throws ImportError if a reference, as in `A=${A}:b`, needs a value that a later line replaces */
export function lastVariables(variables: Iterable<FileEntry>): {
  entries: readonly FileEntry[]
  warnings: string[]
} {
  const lines = new Allowance(importLimits.keys, 'keys')
  const values = new LastValues()
  /** For each name that is set, the first line that refers to it afterwards. */
  const references = new Map<string, number | undefined>()
  for (const entry of variables) {
    const { key, value, line } = entry
    lines.use(1, line)
    for (const [, name = ''] of value.matchAll(/\$\{?(\w+)/g)) {
      if (references.has(name)) references.set(name, references.get(name) ?? line)
    }
    const earlier = values.add(entry)
    const user = references.get(key)
    if (earlier !== undefined && user !== undefined && (earlier.value !== value || user === line)) {
      const problem = `${nameOf(entry)} is set again, but line ${user} refers to its earlier value; set it only once`
      throw new ImportError(problem, line)
    }
    if (key.length <= importLimits.nameLength) references.set(key, user)
  }
  return { entries: values.entries, warnings: values.warnings('a shell') }
}

/** A stray line of a value, such as base64 with its padding, is read as a key without a value. */
export function nameOf({ key, value }: FileEntry): string {
  return value === '' || value === '=' ? 'a key without a value' : quoteKey(key)
}
