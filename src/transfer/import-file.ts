import { reservedPrefix } from '../domain/keys/reserved-prefix.js'
import type { Dump } from './dump-entries.js'
import { Allowance, type FileEntry, ImportError, importLimits } from './file-entry.js'
import { formatOfName, readDetected } from './format-detection.js'
import { type ImportFormat, readAs, sourceOf } from './import-formats.js'
import { endsInName } from './neighbors.js'
import { type ByteString, isTransferred } from './stored-entry.js'
import { quoteKey } from './utf8.js'

export interface ImportOptions {
  /** The file name. Its extension selects the format; without a known one, the content does. */
  readonly name?: string | undefined
  readonly format?: ImportFormat | undefined
  /** Which document of a YAML file to read, counted from 1. */
  readonly document?: number | undefined
  /** Prepended to every key. For an export, it replaces the exported prefix. */
  readonly prefix?: ByteString | undefined
  /**
   * By default, a string is quoted only where its type needs it. True stores each value as JSON, and
   * false as the file spells it. Exports and other dumps hold stored bytes, which stay as they are.
   */
  readonly typed?: boolean | undefined
}

export interface ImportFile {
  /** In file order, with their final keys, which are unique. */
  readonly entries: readonly FileEntry[]
  /** The prefix that pruning applies to. Undefined if neither the caller nor the file gave one. */
  readonly prefix: ByteString | undefined
  /** Set if the file holds whole keys, and `prefix` replaced this different start of them. */
  readonly movedFrom?: ByteString
  /** Set if the file is a copy of stored keys, as opposed to a configuration file. */
  readonly isDump?: boolean
  /** Whether the file says that it omits some keys of its range. */
  readonly isPartial: boolean
  /** To show before anything is written. */
  readonly warnings: readonly string[]
}

/**
 * Reads an export, a configuration file, or the output of `etcdctl get -w json` or
 * `consul kv export`. Parsers are loaded on demand.
 * @throws ImportError
 */
export async function readImportFile(
  bytes: Uint8Array,
  options: ImportOptions = {},
): Promise<ImportFile> {
  const { name = '', format, document, prefix, typed } = options
  const source = sourceOf(bytes, format ?? formatOfName(name), document, typed)
  const reading = await (format ? readAs(format, source) : readDetected(name, source))
  const file =
    'isPartial' in reading ? placeDump(reading, prefix) : placeRelative(reading.entries, prefix)
  return { ...file, warnings: [...(reading.warnings ?? []), ...file.warnings] }
}

function placeRelative(entries: Iterable<FileEntry>, prefix: ByteString | undefined): ImportFile {
  const file = place(entries, '', prefix)
  if (!endsInName(prefix ?? '') || file.entries[0] === undefined) return file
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
  if (dump.isPartial) warnings.push('the file holds only part of the range that etcdctl read')
  const moved = replaced !== (prefix ?? '') && { movedFrom: replaced }
  return {
    ...file,
    ...moved,
    isDump: true,
    isPartial: dump.isPartial,
    warnings: [...file.warnings, ...warnings],
  }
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
  for (const { key: original, value, line, comparedBy, isLeased } of source) {
    const key = replacement + original.slice(replaced.length)
    keys.use(1, line)
    bytes.use(key.length + value.length, line)
    if (key.length > importLimits.nameLength) longKeys.use(1, line)
    if (key === '') throw new ImportError('the key is empty', line)
    const first = entries.get(key)
    if (first !== undefined) {
      throw new ImportError(`duplicate key ${quoteKey(key)}, first set at line ${first.line}`, line)
    }
    if (isTransferred(key, prefix ?? ''))
      entries.set(key, { key, value, line, comparedBy, ...(isLeased && { isLeased }) })
    else skipped++
  }
  const warnings = skipped > 0 ? [`skipped the keys under ${reservedPrefix} (${skipped})`] : []
  return { entries: [...entries.values()], prefix, isPartial: false, warnings }
}
