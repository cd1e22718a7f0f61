import {
  type ConfigFormat,
  type ExportFormat,
  ExportWriter,
  fitsImport,
  isConfigFormat,
  isExported,
  neighborWarning,
  type StoredEntry,
  writeConfigFile,
} from '../../transfer/index.js'
import { type Bytes, textOf } from '../base/bytes.js'
import type { Server } from '../base/server.js'
import { transferStoreOf } from './json-store.js'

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
  const { prefix, format, signal } = request
  const entries: StoredEntry[] = []
  let revision = 0
  for await (const page of transferStoreOf(server, signal).readPrefix(prefix)) {
    entries.push(...page.entries.filter(({ key }) => isExported(key, prefix)))
    revision = page.revision
    request.onProgress(entries.length)
  }
  const count = entries.length
  if (count === 0) throw new Error('no keys match this prefix')
  const neighbors = neighborWarning(prefix, entries)
  const warnings = neighbors === undefined ? [] : [neighbors]
  const name = `${fileNameOf(prefix)}.${fileFormats[format].extension}`
  // With a text type, a browser may append ".txt" to the name.
  const fileOf = (parts: string[]) => new File(parts, name, { type: 'application/octet-stream' })
  if (isConfigFormat(format)) {
    const written = await writeConfigFile(entries, { format, prefix, isTyped: true })
    return { file: fileOf([written.text]), count, warnings: warnings.concat(written.warnings) }
  }
  const writer = new ExportWriter(format)
  const start = writer.start(prefix, revision)
  const file = fileOf([start, ...entries.map((entry) => writer.entry(entry)), writer.end()])
  if (!fitsImport(format, count, file.size)) {
    warnings.push('the file is too large to import; export smaller folders')
  }
  return { file, count, warnings }
}

function fileNameOf(prefix: Bytes): string {
  const words = textOf(prefix)?.match(/[\p{L}\p{N}]+/gu) ?? ['metastore']
  return [...words.join('-')].slice(0, 60).join('')
}
