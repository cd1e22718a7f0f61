import { prefixEnd } from '../../base/encoding/byte-string.js'
import {
  type ConfigFormat,
  type ExportFormat,
  ExportWriter,
  fitsImport,
  isConfigFormat,
  isExported,
  type StoredEntry,
  type TransferStore,
  writeConfigFile,
} from '../../transfer/index.js'
import { folderOfBytes, namesOneKey } from '../../transfer/keys/prefix-rule.js'
import { type Bytes, textOf } from '../base/bytes.js'
import type { Server } from '../base/server.js'
import { transferStoreOf } from './json-store.js'
import { rejectPastedSpace } from './pasted-space.js'

export type FileFormat = ExportFormat | ConfigFormat

export const fileFormats: Record<FileFormat, { name: string; extension: string }> = {
  json: { name: 'JSON', extension: 'json' },
  yaml: { name: 'YAML', extension: 'yaml' },
  env: { name: '.env', extension: 'env' },
  properties: { name: '.properties', extension: 'properties' },
  'nested-json': { name: 'Nested JSON', extension: 'json' },
  'nested-yaml': { name: 'Nested YAML', extension: 'yaml' },
  toml: { name: 'TOML', extension: 'toml' },
}

export interface ExportRequest {
  readonly prefix: Bytes
  readonly format: FileFormat
  readonly signal: AbortSignal
  readonly onProgress: (count: number) => void
}

export interface Exported {
  readonly file: File
  readonly count: number
  readonly warnings: readonly string[]
}

/** @throws if there are no keys, or the format cannot represent some of them */
export async function exportPrefix(server: Server, request: ExportRequest): Promise<Exported> {
  const { prefix: given, format, signal } = request
  await rejectPastedSpace(server, given, signal)
  const store = transferStoreOf(server, signal)
  const isKey = !isConfigFormat(format) && (await isOneKey(store, given))
  const prefix = isKey ? given : folderOfBytes(given)
  const pages = isKey ? [await store.read([{ key: prefix }])] : store.readPrefix(prefix)
  const entries: StoredEntry[] = []
  let revision = 0
  for await (const page of pages) {
    entries.push(...page.entries.filter(({ key }) => isExported(key, prefix)))
    revision = page.revision
    request.onProgress(entries.length)
  }
  const count = entries.length
  if (count === 0) throw new Error('no keys match this prefix')
  const name = `${fileNameOf(prefix)}.${fileFormats[format].extension}`
  // With a text type, a browser may append ".txt" to the name.
  const fileOf = (parts: string[]) => new File(parts, name, { type: 'application/octet-stream' })
  if (isConfigFormat(format)) {
    const written = await writeConfigFile(entries, { format, prefix, isTyped: true })
    return { file: fileOf([written.text]), count, warnings: written.warnings }
  }
  const writer = new ExportWriter(format)
  const start = writer.start(prefix, revision)
  const file = fileOf([start, ...entries.map((entry) => writer.entry(entry)), writer.end()])
  const fits = fitsImport(format, count, file.size)
  const warnings = fits ? [] : ['the file is too large to import; export smaller folders']
  return { file, count, warnings }
}

function isOneKey(store: TransferStore, text: Bytes): Promise<boolean> {
  return namesOneKey(text, ['latest'], async ({ name: key, isKey }) => {
    const { entries } = await store.read([{ key, rangeEnd: isKey ? '' : (prefixEnd(key) ?? '') }])
    return entries.length > 0
  })
}

function fileNameOf(prefix: Bytes): string {
  const words = textOf(prefix)?.match(/[\p{L}\p{N}]+/gu) ?? ['metastore']
  return [...words.join('-')].slice(0, 60).join('')
}
