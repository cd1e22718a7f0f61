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
  isExported,
  type StoredEntry,
} from '../../../transfer/index.js'
import {
  belongsTo,
  isFolderMarker,
  type Layer,
  mergeFlat,
  mergeNested,
  propertyName,
  settingId,
} from '../../../transfer/keys/index.js'
import { folderOf } from '../../../transfer/keys/prefix-rule.js'
import { requiredPrefixes } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { nameStyleOf } from '../shared/name-style.js'
import { decodesValues, typedOf } from '../shared/typed-flag.js'
import { expandForExport } from './export-expansion.js'
import { configFileText, exportFormatOf } from './export-format.js'
import type { Rendering } from './file-updater.js'

export interface Keys {
  /** One layer per prefix. */
  readonly layers: readonly (readonly StoredEntry[])[]
  readonly revision: number
  /** Set if one key was read in place of a folder. */
  readonly key?: ByteString
}

/** Its message quotes no value. */
export class MissingKeysError extends Error {}

/** Turns the keys that an `export` command selects into a file. */
export class ExportContent {
  /** The prefixes, or with `--format raw` the key. */
  readonly prefixes: readonly ByteString[]
  /** The same, as text. */
  readonly names: readonly string[]
  /** The operand as it was given, if the format can hold a lone key. */
  readonly possibleKey: string | undefined
  readonly #required: readonly string[]
  readonly #format: ReturnType<typeof exportFormatOf> | 'raw'
  readonly #command: Subcommand<'export'>
  readonly #stderr: CommandProcess['stderr']
  /** Those of the last rendering, which `--watch` does not repeat. */
  readonly #warnings = new Set<string>()

  /** @throws MetastoreError `configuration-invalid` */
  constructor(command: Subcommand<'export'>, stderr: CommandProcess['stderr']) {
    const { flags, operands } = command
    this.#format = flags.format === 'raw' ? 'raw' : exportFormatOf(command)
    this.names = this.isSingleKey ? operands : operands.map(folderOf)
    this.prefixes = this.names.map((name) => fromText(name))
    this.possibleKey = isConfigFormat(this.#format) ? undefined : operands[0]
    this.#required = requiredPrefixes(flags, this.names)
    this.#command = command
    this.#stderr = stderr
    if (operands.length > 1 && !isConfigFormat(this.#format)) {
      const formats = configFormats.join(', ')
      throw configurationError(`several prefixes require --format with one of ${formats}`)
    }
    if (!this.isSingleKey) return
    if (operands[0] === '') throw configurationError('--format raw: the key must not be empty')
    const other = (['yaml', 'typed', 'names', 'reader', 'expand', 'prefix'] as const).find(
      (name) => (name === 'typed' ? typedOf(flags) : flags[name]),
    )
    if (other !== undefined) throw configurationError(`--format raw cannot be used with --${other}`)
  }

  get isSingleKey(): boolean {
    return this.#format === 'raw'
  }

  /** @throws if there are no keys, which must never blank a file, or the format cannot hold them */
  async render({ layers: stored, revision, key: loneKey }: Keys): Promise<Rendering> {
    const { prefixes } = this
    const format = this.#format
    const layers = prefixes.map((prefix, index) =>
      (stored[index] ?? []).filter(
        ({ key, value, isCoordination }) =>
          belongsTo(key, prefix, prefixes) &&
          isExported(key, prefix) &&
          !(isConfigFormat(format) && (isCoordination || isFolderMarker(key, value))),
      ),
    )
    this.#checkPrefixes(layers)
    const prefix = prefixes[0] ?? ''
    const entries = layers[0] ?? []
    if (format === 'raw') return { content: fromByteString(entries[0]?.value ?? ''), revision }
    if (isConfigFormat(format)) {
      const isLayered = prefixes.length > 1
      const text = await configFileText(
        this.#settings(layers),
        format,
        isLayered ? '' : prefix,
        this.#command,
        this.#stderr,
        this.#warnings,
      )
      return { content: Buffer.from(text), revision }
    }
    const writer = new ExportWriter(format)
    const start = writer.start(loneKey ?? prefix, revision)
    const parts = [start, ...entries.map((entry) => writer.entry(entry)), writer.end()]
    return { content: Buffer.concat(parts.map((part) => Buffer.from(part))), revision }
  }

  /** Leaves out the revision of an export file, which any write to the cluster changes. */
  significant(content: Buffer): Buffer[] {
    if (this.#format !== 'json' && this.#format !== 'yaml') return [content]
    // The file must name the revision that was asked for.
    const { at, from } = this.#command.flags
    if (at !== undefined || from !== undefined) return [content]
    const field = this.#format === 'json' ? '\n  "revision": ' : '\nrevision: '
    const start = content.indexOf(field)
    const end = content.indexOf('\n', start + 1)
    return start < 0 || end < 0 ? [content] : [content.subarray(0, start), content.subarray(end)]
  }

  /** Throws if a required prefix has no keys, or none has. */
  #checkPrefixes(layers: Keys['layers']): void {
    const { names } = this
    const empty = names.filter((_, index) => layers[index]?.length === 0)
    const absent =
      empty.length === names.length ? empty : empty.filter((name) => this.#required.includes(name))
    if (absent.length === 0) return
    const list = absent.map((name) => quote(name)).join(', ')
    if (this.isSingleKey) throw new MissingKeysError(`key ${list} not found`)
    const advice =
      '; check the spelling, or if that is intended, set --required to the other prefixes'
    throw new MissingKeysError(`no keys start with ${list}${absent === empty ? '' : advice}`)
  }

  /** Returns what to write. Merged entries are in key order, and lose their prefixes. */
  #settings(stored: Keys['layers']): Pick<StoredEntry, 'key' | 'value'>[] {
    const { flags } = this.#command
    const format = this.#format
    const written = this.prefixes.map(({ length }, at) => ({
      prefix: this.names[at] ?? '',
      entries: (stored[at] ?? []).map(({ key, value }) => [key.slice(length), value] as const),
    }))
    const options = { isTyped: decodesValues(flags), names: nameStyleOf(flags) }
    const idOf = (key: string) =>
      format === 'env' ? settingId(key, options.names) : propertyName(key)
    const visible =
      format === 'env' || format === 'properties'
        ? (all: readonly Layer[]) => mergeFlat(all, options, idOf)
        : undefined
    const layers = flags.expand
      ? expandForExport(written, { ...options, visible, masksSecrets: flags['mask-secrets'] })
      : written
    const [only] = layers
    if (only !== undefined && layers.length === 1) {
      return only.entries.map(([key, value]) => ({ key: this.prefixes[0] + key, value }))
    }
    const merged =
      visible?.(layers).flatMap(({ entries }) => entries) ?? mergeNested(layers, options.isTyped)
    return merged.map(([key, value]) => ({ key, value })).sort((a, b) => (a.key < b.key ? -1 : 1))
  }
}
