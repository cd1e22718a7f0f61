import { reservedPrefix } from '../base/reserved-prefix.js'
import { decodeText, isValidUnicode, undecodable } from '../base/text-decoding.js'
import { type Dump, readDump } from './dump-entries.js'
import { envEntries, isAssignment } from './env-file.js'
import { Allowance, type FileEntry, ImportError, importLimits } from './file-entry.js'
import { nestedEntries } from './nested-entries.js'
import { type ByteString, isTransferred } from './stored-entry.js'
import type { Tree } from './tree.js'
import { quoteKey } from './utf8.js'

export type ImportFormat = 'json' | 'yaml' | 'env'

export interface ImportOptions {
  /** The file name. Its extension selects the format; without a known one, the content does. */
  readonly name?: string | undefined
  readonly format?: ImportFormat | undefined
  /** Prepended to every key. For an export, it replaces the exported prefix. */
  readonly prefix?: ByteString | undefined
}

export interface ImportFile {
  /** In file order, with their final keys, which are unique. */
  readonly entries: readonly FileEntry[]
  /** The prefix that pruning applies to. Undefined if neither the caller nor the file gave one. */
  readonly prefix: ByteString | undefined
  /** Whether the file says that it omits some keys of its range. */
  readonly isPartial: boolean
  /** To show before anything is written. */
  readonly warnings: readonly string[]
}

/**
 * Reads an export, nested JSON or YAML, a .env file or the output of `etcdctl get -w json`. Parsers
 * are loaded on demand.
 * @throws ImportError
 */
export async function readImportFile(
  bytes: Uint8Array,
  options: ImportOptions = {},
): Promise<ImportFile> {
  checkSize(bytes, importLimits.bytes, '; split it')
  const text = decode(bytes)
  const start = firstContentLine(text)
  if (start === undefined) throw new ImportError('the file is empty')
  const format = options.format ?? formatOfName(options.name ?? '') ?? formatOfContent(start)
  if (format === 'env') return placeRelative(envEntries(text), options.prefix)
  let root: Tree | undefined
  if (format === 'json') root = (await import('./json-tree.js')).parseJsonTree(text)
  else {
    checkSize(bytes, importLimits.yamlBytes, ' for YAML; use JSON')
    root = (await import('./yaml-tree.js')).parseYamlTree(text)
  }
  if (root === undefined) throw new ImportError('the file is empty')
  if (root.kind !== 'mapping') {
    const found = root.kind === 'list' ? 'an array' : 'a single value'
    throw new ImportError(`expected keys with values, found ${found}`, root.line)
  }
  const dump = readDump(root, () => lineAt(text, text.length - 1))
  return dump ? placeDump(dump, options.prefix) : placeRelative(nestedEntries(root), options.prefix)
}

function checkSize({ length }: Uint8Array, limit: number, advice: string): void {
  if (length <= limit) return
  throw new ImportError(`the file exceeds the limit of ${limit / 1024 ** 2} MiB${advice}`)
}

function decode(bytes: Uint8Array): string {
  let text: string
  try {
    text = decodeText(bytes)
  } catch (error) {
    throw new ImportError((error as Error).message)
  }
  const at = text.indexOf(undecodable)
  if (at < 0 || isValidUnicode(bytes)) return text
  throw new ImportError('invalid character encoding; save the file as UTF-8', lineAt(text, at))
}

function lineAt(text: string, offset: number): number {
  let line = 1
  for (let at = 0; at < offset; at++) if (text[at] === '\n') line++
  return line
}

function firstContentLine(text: string): string | undefined {
  return /^[^\S\n\u2028\u2029]*([^\s#].*)/m.exec(text)?.[1]
}

function formatOfName(name: string): ImportFormat | undefined {
  if (/\.jsonc?$/i.test(name)) return 'json'
  if (/\.ya?ml$/i.test(name)) return 'yaml'
  return /\.env(?:\.[^./\\]+)*$/i.test(name) ? 'env' : undefined
}

function formatOfContent(firstLine: string): ImportFormat {
  if (/^(?:[{[]|\/[/*])/.test(firstLine)) return 'json'
  return isAssignment(firstLine) ? 'env' : 'yaml'
}

function placeRelative(entries: Iterable<FileEntry>, prefix: ByteString | undefined): ImportFile {
  const file = place(entries, '', prefix)
  if (prefix === undefined || !/[a-z\d]$/i.test(prefix) || file.entries[0] === undefined)
    return file
  const warning = `the prefix does not end with "/", so keys look like ${quoteKey(file.entries[0].key)}`
  return { ...file, warnings: [...file.warnings, warning] }
}

function placeDump(dump: Dump, wanted: ByteString | undefined): ImportFile {
  const prefix = wanted ?? dump.prefix
  const warnings: string[] = []
  let { entries, prefix: replaced = '' } = dump
  if (dump.prefix === undefined && wanted) {
    // Prepending again would move `app/x` to `app/app/x`, and pruning would delete the original.
    const listed = place(entries, '', wanted.startsWith(reservedPrefix) ? wanted : undefined, '')
    entries = listed.entries
    warnings.push(...listed.warnings)
    if (listed.entries.every(({ key }) => key.startsWith(wanted))) replaced = wanted
  }
  const file = place(entries, replaced, prefix)
  if (dump.leased > 0) {
    warnings.push(
      `leases are not imported, so new keys will not expire (leased keys in the file: ${dump.leased})`,
    )
  }
  if (dump.isPartial) warnings.push('the file holds only part of the range that etcdctl read')
  return { ...file, isPartial: dump.isPartial, warnings: [...file.warnings, ...warnings] }
}

/** Replaces the start of each key, and rejects keys that collide. */
function place(
  source: Iterable<FileEntry>,
  replaced: ByteString,
  prefix: ByteString | undefined,
  replacement = prefix ?? '',
): ImportFile {
  const keys = new Allowance(importLimits.keys, 'keys')
  const bytes = new Allowance(importLimits.bytes, 'bytes of keys and values')
  const longKeys = new Allowance(
    importLimits.longKeys,
    `keys longer than ${importLimits.nameLength} bytes`,
  )
  const entries = new Map<ByteString, FileEntry>()
  let skipped = 0
  for (const { key: original, value, line } of source) {
    const key = replacement + original.slice(replaced.length)
    keys.use(1, line)
    bytes.use(key.length + value.length, line)
    if (key.length > importLimits.nameLength) longKeys.use(1, line)
    if (key === '') throw new ImportError('the key is empty', line)
    const first = entries.get(key)
    if (first !== undefined) {
      throw new ImportError(`duplicate key ${quoteKey(key)}, first set at line ${first.line}`, line)
    }
    if (isTransferred(key, prefix ?? '')) entries.set(key, { key, value, line })
    else skipped++
  }
  const warnings = skipped > 0 ? [`skipped the keys under ${reservedPrefix} (${skipped})`] : []
  return { entries: [...entries.values()], prefix, isPartial: false, warnings }
}
