// Decodes a file and reads it in a given format.

import { positionAt } from '../base/encoding/syntax-problems.js'
import { decodeText, encodingOf, markBytes, withLineFeeds } from '../base/encoding/text-decoding.js'
import { type Dump, readDump } from './dump-entries.js'
import { envEntries } from './env-file.js'
import { type FileEntry, ImportError, importLimits } from './file-entry.js'
import { encodeUntyped } from './keys/index.js'
import { ambiguousScalars, nestedEntries, plainValue } from './nested-entries.js'
import { lastVariables } from './repeated-names.js'
import type { Tree } from './tree.js'

export const formatNames = {
  json: 'JSON',
  yaml: 'YAML',
  toml: 'TOML',
  properties: 'Java .properties',
  env: '.env',
} as const

export type ImportFormat = keyof typeof formatNames

export function isImportFormat(name: string): name is ImportFormat {
  return Object.hasOwn(formatNames, name)
}

export interface Source {
  readonly bytes: Uint8Array
  readonly text: string
  /** About how the bytes were decoded. */
  readonly warnings: readonly string[]
  /** The first line that is neither blank nor a `#` comment, without its indentation. */
  readonly firstLine: string
  readonly document: number | undefined
  /** As in `ImportOptions`. */
  readonly typed: boolean | undefined
}

/** Keys that are relative to the prefix, or a dump of complete keys. */
export type Reading =
  { readonly entries: Iterable<FileEntry>; readonly warnings?: readonly string[] } | Dump

/** @param format the file's format, if it is known before the content is read */
export function sourceOf(
  bytes: Uint8Array,
  format?: ImportFormat,
  document?: number,
  typed?: boolean,
): Source {
  checkSize(bytes, importLimits.bytes, '; split it')
  const { text, warnings } = decodeFile(bytes, format)
  const firstLine = /^[^\S\n\u2028\u2029]*([^\s#].*)/m.exec(text)?.[1]
  if (firstLine === undefined) throw new ImportError('the file is empty')
  return { bytes, text, warnings, firstLine, document, typed }
}

type Decoded = Pick<Source, 'text' | 'warnings'>

function decodeFile(bytes: Uint8Array, format: ImportFormat | undefined): Decoded {
  try {
    return { text: decodeText(bytes), warnings: [] }
  } catch (error) {
    const isLatin1 = format === 'properties' && encodingOf(bytes) === 'UTF-8' && !bytes.includes(0)
    if (isLatin1) return decodeLatin1(bytes)
    throw new ImportError((error as Error).message)
  }
}

/** Java's rule for a .properties file that is not UTF-8. */
function decodeLatin1(bytes: Uint8Array): Decoded {
  // To TextDecoder, this encoding's name means Windows-1252.
  let latin1 = ''
  for (let at = 0; at < bytes.length; at += 8192) {
    latin1 += String.fromCharCode(...bytes.subarray(at, at + 8192))
  }
  const text = withLineFeeds(latin1)
  const data = text.replace(/(?<!\\\n)^[ \t\f]*[#!].*/gm, '')
  // Control characters and UTF-8 sequences reveal another or a mixed encoding.
  const foreign = data.startsWith(markBytes) ? 0 : data.search(/[\x80-\x9f]|[\xc2\xc3][\xa0-\xbf]/)
  if (foreign >= 0) {
    const problem = 'the file is neither UTF-8 nor ISO 8859-1; save it with the UTF-8 encoding'
    throw new ImportError(problem, positionAt(data, foreign))
  }
  const first = data.search(/[\xa0-\xff]/)
  if (first < 0) return { text, warnings: [] }
  const warning = `line ${positionAt(data, first).line} is not UTF-8, so the file is read as ISO 8859-1, as in Java`
  return { text, warnings: [warning] }
}

export async function readAs(format: ImportFormat, source: Source): Promise<Reading> {
  const { text, document = 1 } = source
  if (format !== 'yaml' && document !== 1) {
    throw new ImportError(`there is no document ${document}: only YAML files have several`)
  }
  if (format === 'properties') {
    if (isXml(source)) throw unsupported('XML')
    const { entries, warnings } = (await import('./properties-file.js')).parseProperties(text)
    return { entries: textEntries(entries, source), warnings: [...source.warnings, ...warnings] }
  }
  if (format === 'env') {
    const { entries, warnings } = lastVariables(envEntries(text, source.bytes))
    return { entries: textEntries(entries, source), warnings }
  }
  const root = await readTree(format, source)
  const dump = readDump(root, () => positionAt(text, text.length - 1))
  if (dump !== undefined) return dump
  if (root.kind === 'mapping') return { entries: nestedEntries(root, source.typed) }
  const found = root.kind === 'list' ? 'an array' : 'a single value'
  throw new ImportError(`expected keys with values, found ${found}`, root)
}

/** Yields the entries of a format whose only type is text. */
export function* textEntries(
  entries: Iterable<FileEntry>,
  { typed }: Source,
): Generator<FileEntry> {
  // JSON escapes only ASCII, so the bytes need no decoding.
  const encode = (text: string): string => (typed ? JSON.stringify(text) : encodeUntyped(text))
  for (const entry of entries) {
    const { value, escaped } = entry
    yield typed === false
      ? entry
      : {
          ...entry,
          value: encode(value),
          ...(escaped !== undefined && { escaped: encode(escaped) }),
          ...(typed === undefined && { comparedBy: 'text' }),
        }
  }
}

/**
 * Reads a JSON or YAML file, such as a schema, as JavaScript values. `ambiguous` has the
 * unquoted scalars that were read as text but may not be meant so, by JSON Pointer.
 * @throws ImportError
 */
export async function readDocument(
  bytes: Uint8Array,
  name: string,
): Promise<{ value: unknown; ambiguous: ReadonlyMap<string, string> }> {
  const source = sourceOf(bytes)
  const isJson = !/\.ya?ml$/i.test(name) && /^(?:[{[]|\/[/*])/.test(source.firstLine)
  const tree = await readTree(isJson ? 'json' : 'yaml', source)
  // The conversion comes first, because it limits the expansion of aliases.
  return { value: plainValue(tree), ambiguous: new Map(ambiguousScalars(tree)) }
}

async function readTree(format: 'json' | 'yaml' | 'toml', source: Source): Promise<Tree> {
  const { bytes, text } = source
  let root: Tree | undefined
  if (format === 'json') root = (await import('./json-tree.js')).parseJsonTree(text)
  else if (format === 'toml') {
    checkSize(bytes, importLimits.tomlBytes, ' for TOML; use JSON')
    root = (await import('./toml-tree.js')).parseTomlTree(text)
  } else {
    checkSize(bytes, importLimits.yamlBytes, ' for YAML; use JSON')
    root = (await import('./yaml-tree.js')).parseYamlTree(text, source.document)
  }
  if (root === undefined) throw new ImportError('the file is empty')
  return root
}

export function isXml({ firstLine }: Source): boolean {
  return /^<(?:\?xml|!--|!DOCTYPE|[\w:.-]+(?:\/?>(?!:\s)|\s+[\w:.-]+=|\s*$))/i.test(firstLine)
}

export function unsupported(format: string): ImportError {
  const names = Object.values(formatNames).join(', ')
  return new ImportError(`${format} is not supported; convert the file to one of: ${names}`)
}

function checkSize({ length }: Uint8Array, limit: number, advice: string): void {
  if (length <= limit) return
  throw new ImportError(`the file exceeds the limit of ${limit / 1024 ** 2} MiB${advice}`)
}
