// The content of an exported file, built in memory.

import { fromByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import {
  type ByteString,
  ExportWriter,
  fromText,
  isConfigFormat,
  isTransferred,
  neighborWarning,
  type StoredEntry,
} from '../../../transfer/index.js'
import { isFolderMarker } from '../../../transfer/keys/index.js'
import { printProblem } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { configFileText, exportFormatOf } from './export-format.js'
import type { Rendering } from './file-updater.js'

export interface Keys {
  readonly entries: readonly StoredEntry[]
  readonly revision: number
}

/** Turns the keys that an `export` command selects into a file. */
export class ExportContent {
  /** The prefix, or with `--format raw` the key. */
  readonly prefix: ByteString
  readonly #format: ReturnType<typeof exportFormatOf> | 'raw'
  readonly #command: Subcommand<'export'>
  readonly #stderr: CommandProcess['stderr']
  /** Those of the last rendering, which `--watch` does not repeat. */
  readonly #warnings = new Set<string>()
  #neighbors: string | undefined

  /** @throws MetastoreError `configuration-invalid` */
  constructor(command: Subcommand<'export'>, stderr: CommandProcess['stderr']) {
    const { flags, operands } = command
    this.prefix = fromText(operands[0] ?? '')
    this.#format = flags.format === 'raw' ? 'raw' : exportFormatOf(command)
    this.#command = command
    this.#stderr = stderr
    if (!this.isSingleKey) return
    if (this.prefix === '') throw configurationError('--format raw: the key must not be empty')
    const other = (['yaml', 'typed'] as const).find((name) => flags[name])
    if (other !== undefined) throw configurationError(`--format raw cannot be used with --${other}`)
  }

  get isSingleKey(): boolean {
    return this.#format === 'raw'
  }

  /** @throws if there are no keys, which must never blank a file, or the format cannot hold them */
  async render({ entries: stored, revision }: Keys): Promise<Rendering> {
    const { prefix } = this
    const format = this.#format
    const entries = stored.filter(
      ({ key, value }) =>
        isTransferred(key, prefix) && !(isConfigFormat(format) && isFolderMarker(key, value)),
    )
    const [first] = entries
    if (first === undefined) {
      const name = quote(this.#command.operands[0] ?? '')
      throw new Error(format === 'raw' ? `key ${name} not found` : `no keys start with ${name}`)
    }
    if (format === 'raw') return { content: fromByteString(first.value), revision }
    const neighbors = neighborWarning(prefix, entries)
    if (neighbors && neighbors !== this.#neighbors)
      printProblem(this.#stderr, `warning: ${neighbors}`)
    this.#neighbors = neighbors
    if (isConfigFormat(format)) {
      const text = await configFileText(
        entries,
        format,
        prefix,
        this.#command,
        this.#stderr,
        this.#warnings,
      )
      return { content: Buffer.from(text), revision }
    }
    const writer = new ExportWriter(format)
    const start = writer.start(prefix, revision)
    const parts = [start, ...entries.map((entry) => writer.entry(entry)), writer.end()]
    return { content: Buffer.concat(parts.map((part) => Buffer.from(part))), revision }
  }

  /** Leaves out the revision of an export file, which any write to the cluster changes. */
  significant(content: Buffer): Buffer[] {
    if (this.#format !== 'json' && this.#format !== 'yaml') return [content]
    const field = this.#format === 'json' ? '\n  "revision": ' : '\nrevision: '
    const start = content.indexOf(field)
    const end = content.indexOf('\n', start + 1)
    return start < 0 || end < 0 ? [content] : [content.subarray(0, start), content.subarray(end)]
  }
}
