import { reservedPrefix } from '../domain/keys/reserved-prefix.js'
import type { Dump } from './dump-entries.js'
import { Allowance, type FileEntry, ImportError, importLimits } from './file-entry.js'
import { formatOfName, readDetected } from './format-detection.js'
import { type ImportFormat, readAs, sourceOf } from './import-formats.js'
import { folderOfBytes } from './keys/prefix-rule.js'
import { unescapedWarnings, withEscapes } from './quoted-references.js'
import { withWholeNames } from './split-names.js'
import { type ByteString, isTransferred } from './stored-entry.js'
import { quoteKey } from './utf8.js'

export interface ImportOptions {
  /** The file name. Its extension selects the format; without a known one, the content does. */
  readonly name?: string | undefined
  readonly format?: ImportFormat | undefined
  /** Which document of a YAML file to read, counted from 1. */
  readonly document?: number | undefined
  /** Prepended to every key, as a folder. For an export, it replaces the exported prefix. */
  readonly prefix?: ByteString | undefined
  /**
   * By default, a string is quoted only where its type needs it. True stores each value as JSON, and
   * false as the file spells it. Exports and other dumps hold stored bytes, which stay as they are.
   */
  readonly typed?: boolean | undefined
  /** Escapes the quoted text of a .env file, for services that expand references. */
  readonly expand?: boolean | undefined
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
  /** Whether the file says that it omits some keys of its range, or moves one key into a folder. */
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
  const known = format ?? formatOfName(name)
  const source = sourceOf(bytes, known, document, typed)
  const reading = await (format ? readAs(format, source) : readDetected(name, source))
  const splits: string[] = []
  const rule = { isTyped: typed === true, isProperties: known === 'properties' }
  const unescaped: ByteString[] = []
  const read = withEscapes(reading.entries, options.expand ?? false, unescaped)
  // Without a prefix, the names are whole keys.
  const entries = prefix && typed !== false ? withWholeNames(read, rule, splits) : read
  const file =
    'isPartial' in reading
      ? placeDump(reading, prefix)
      : place(entries, '', prefix && folderOfBytes(prefix))
  const literals = unescapedWarnings(unescaped, file.prefix ?? '')
  return {
    ...file,
    warnings: [...(reading.warnings ?? []), ...splits, ...literals, ...file.warnings],
  }
}

function placeDump(dump: Dump, given: ByteString | undefined): ImportFile {
  const start = dump.prefix ?? given ?? ''
  // Where the keys come from is clear without a look at them only for an export of a folder.
  const isPlain = start === '' || (dump.prefix?.endsWith('/') ?? false)
  const listed = isPlain ? undefined : place(dump.entries, '', start, '')
  const keys = listed?.entries.map(({ key }) => key) ?? []
  // Prepending again would move `app/x` to `app/app/x`, and pruning would delete the original.
  const source = keys.every((key) => key.startsWith(start)) ? start : ''
  const { replaced, prefix, isLoneKey } = moveOf(keys, source, given ?? dump.prefix, given)
  const file = place(listed?.entries ?? dump.entries, replaced, prefix)
  const warnings = [...file.warnings, ...(listed?.warnings ?? [])]
  if (dump.isPartial) warnings.push('the file holds only part of the range that etcdctl read')
  const moved = replaced !== (prefix ?? '') && { movedFrom: replaced }
  return { ...file, ...moved, isDump: true, isPartial: dump.isPartial || isLoneKey, warnings }
}

/**
 * Returns which start of a dump's keys gives way to which prefix. All keys start with `source`.
 * @throws ImportError if the keys are to move, but are neither one key nor one folder
 */
function moveOf(
  keys: readonly ByteString[],
  source: ByteString,
  target: ByteString | undefined,
  given: ByteString | undefined,
): { replaced: ByteString; prefix: ByteString | undefined; isLoneKey: boolean } {
  const folder = folderOfBytes(source)
  const prefix = target && folderOfBytes(target)
  const isLoneKey = keys.length === 1 && keys[0] === source && !source.endsWith('/')
  const outside = isLoneKey ? source : keys.find((key) => !key.startsWith(folder))
  if (outside === undefined) return { replaced: folder, prefix, isLoneKey }
  if (given === undefined || (isLoneKey && given === source)) {
    return { replaced: source, prefix: source, isLoneKey: false }
  }
  if (isLoneKey) return { replaced: source.replace(/[^/]*$/, ''), prefix, isLoneKey }
  throw new ImportError(
    `the file has keys outside ${quoteKey(folder)}, such as ${quoteKey(outside)}; import it without a prefix, or export only that folder`,
  )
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
