import { describePosition, type Position } from '../base/encoding/syntax-problems.js'
import type { ByteString } from './stored-entry.js'

export interface FileEntry {
  readonly key: ByteString
  readonly value: ByteString
  /** Where the file defines the key, counted from 1. */
  readonly line: number
  /**
   * What must be equal for the stored value to stay: the decoded `value`, or for a format without
   * types its `text`. By default, the bytes.
   */
  readonly comparedBy?: 'value' | 'text' | undefined
  /** The top-level name that the key starts with, if that name has a `/` in it. */
  readonly splitName?: ByteString | undefined
  /** The value for services that expand references, if they would change its literal text. */
  readonly escaped?: ByteString
  /** Set if the key was attached to a lease when it was exported. */
  readonly isLeased?: boolean
}

/**
 * Rejects a file. The message starts with the line or position, if the problem has one. It may name
 * a key, but never quotes a value or unparsed text, which may be a secret.
 */
export class ImportError extends Error {
  override readonly name = 'ImportError'
  readonly line: number | undefined
  /** The option that may resolve the problem. The command line and the UI each add how to set it. */
  option: 'format' | 'document' | 'force' | undefined

  constructor(problem: string, place?: number | Position, option?: ImportError['option']) {
    const where = typeof place === 'object' ? describePosition(place) : `line ${place}`
    super(place === undefined ? problem : `${where}: ${problem}`)
    this.line = typeof place === 'object' ? place.line : place
    this.option = option
  }
}

export const importLimits = {
  /** Applies to the file, and to its keys and values once nesting and aliases are expanded. */
  bytes: 256 * 1024 ** 2,
  /** The YAML parser needs far more memory per byte than the others. */
  yamlBytes: 16 * 1024 ** 2,
  yamlTokens: 3_000_000,
  /** The TOML parser keeps every token with its position. */
  tomlBytes: 1024 ** 2,
  propertiesLines: 2_000_000,
  keys: 1_000_000,
  /** Scalars, objects and arrays, with aliases expanded. An exported key takes up to four. */
  nodes: 5_000_000,
  depth: 64,
  /** V8 hashes longer strings by their length alone, so a map of many takes quadratic time. */
  nameLength: 16_000,
  longKeys: 100,
} as const

/** Counts something in a file and rejects the file at the limit. */
export class Allowance {
  readonly #limit: number
  readonly #unit: string
  #used = 0

  constructor(limit: number, unit: string) {
    this.#limit = limit
    this.#unit = unit
  }

  use(amount: number, line: number): void {
    this.#used += amount
    if (this.#used <= this.#limit) return
    throw new ImportError(`the file exceeds the limit of ${this.#limit} ${this.#unit}`, line)
  }
}
