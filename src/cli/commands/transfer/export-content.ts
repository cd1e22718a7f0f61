// The content of an exported file, built in memory.

import { fromByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import {
  type ByteString,
  configFormats,
  ExportWriter,
  fromText,
  isConfigFormat,
  isTransferred,
  neighborWarning,
  type StoredEntry,
} from '../../../transfer/index.js'
import { isFolderMarker, settingId, variableNames } from '../../../transfer/keys/index.js'
import { printProblem } from '../../output/printing.js'
import { requiredPrefixes } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { nameStyleOf } from '../name-style.js'
import { configFileText, exportFormatOf } from './export-format.js'
import type { Rendering } from './file-updater.js'
import { mergeLayers, ownEntries } from './merge-prefixes.js'

export interface Keys {
  /** One layer per prefix. */
  readonly layers: readonly (readonly StoredEntry[])[]
  readonly revision: number
}

/** Turns the keys that an `export` command selects into a file. */
export class ExportContent {
  /** The prefixes, or with `--format raw` the key. */
  readonly prefixes: readonly ByteString[]
  readonly #required: readonly string[]
  readonly #format: ReturnType<typeof exportFormatOf> | 'raw'
  readonly #command: Subcommand<'export'>
  readonly #stderr: CommandProcess['stderr']
  /** Those of the last rendering, which `--watch` does not repeat. */
  readonly #warnings = new Set<string>()
  #prefixWarnings: readonly string[] = []

  /** @throws MetastoreError `configuration-invalid` */
  constructor(command: Subcommand<'export'>, stderr: CommandProcess['stderr']) {
    const { flags, operands } = command
    this.prefixes = operands.map((prefix) => fromText(prefix))
    this.#required = requiredPrefixes(flags, operands)
    this.#format = flags.format === 'raw' ? 'raw' : exportFormatOf(command)
    this.#command = command
    this.#stderr = stderr
    if (operands.length > 1 && !isConfigFormat(this.#format)) {
      const formats = configFormats.join(', ')
      throw configurationError(`several prefixes require --format with one of ${formats}`)
    }
    if (!this.isSingleKey) return
    if (operands[0] === '') throw configurationError('--format raw: the key must not be empty')
    const other = (['yaml', 'typed', 'names'] as const).find((name) => flags[name])
    if (other !== undefined) throw configurationError(`--format raw cannot be used with --${other}`)
  }

  get isSingleKey(): boolean {
    return this.#format === 'raw'
  }

  /** @throws if there are no keys, which must never blank a file, or the format cannot hold them */
  async render({ layers: stored, revision }: Keys): Promise<Rendering> {
    const { prefixes } = this
    const format = this.#format
    const layers = prefixes.map((prefix, index) =>
      ownEntries(prefix, prefixes, stored[index] ?? []).filter(
        ({ key, value }) =>
          isTransferred(key, prefix) && !(isConfigFormat(format) && isFolderMarker(key, value)),
      ),
    )
    this.#checkPrefixes(layers)
    const [prefix, entries] =
      prefixes.length === 1
        ? [prefixes[0] ?? '', layers[0] ?? []]
        : ['', mergeLayers(prefixes, layers, (names) => this.#namesInFile(names))]
    if (format === 'raw') return { content: fromByteString(entries[0]?.value ?? ''), revision }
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

  /** Warns of empty prefixes and neighboring folders. Throws if too much is missing. */
  #checkPrefixes(layers: Keys['layers']): void {
    const names = this.#command.operands
    const empty = names.filter((_, index) => layers[index]?.length === 0)
    const absent =
      empty.length === names.length ? empty : empty.filter((name) => this.#required.includes(name))
    if (absent.length > 0) {
      const list = absent.map((name) => quote(name)).join(', ')
      throw new Error(this.isSingleKey ? `key ${list} not found` : `no keys start with ${list}`)
    }
    const warnings = [
      ...empty.map((name) => `no keys start with ${quote(name)}`),
      ...this.prefixes.flatMap((prefix, at) => neighborWarning(prefix, layers[at] ?? []) ?? []),
    ]
    for (const warning of warnings.filter((each) => !this.#prefixWarnings.includes(each))) {
      printProblem(this.#stderr, `warning: ${warning}`)
    }
    this.#prefixWarnings = warnings
  }

  #namesInFile(keys: readonly string[]): ReadonlyMap<string, string> {
    if (this.#format === 'env') {
      const style = nameStyleOf(this.#command.flags)
      const { names } = variableNames(keys, style)
      return new Map([...names.keys()].map((key) => [key, settingId(key, style)]))
    }
    const isDotted = this.#format === 'properties'
    return new Map(keys.map((key) => [key, isDotted ? key.replaceAll('/', '.') : key]))
  }
}
