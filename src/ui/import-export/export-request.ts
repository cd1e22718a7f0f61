import { type ExportFormat, ExportWriter, neighborWarning } from '../../transfer/index.js'
import type { Bytes } from '../base/bytes.js'
import type { Server } from '../base/server.js'
import { transferStoreOf } from './json-store.js'

export interface ExportOptions {
  readonly prefix: Bytes
  readonly format: ExportFormat
  readonly signal: AbortSignal
  readonly onProgress: (count: number) => void
}

export async function exportPrefix(
  server: Server,
  { prefix, format, signal, onProgress }: ExportOptions,
): Promise<{ file: Blob; count: number; neighbors: string | undefined }> {
  const writer = new ExportWriter(format)
  const parts: string[] = []
  let count = 0
  let neighbors: string | undefined
  for await (const { entries, revision } of transferStoreOf(server, signal).readPrefix(prefix)) {
    if (parts.length === 0) parts.push(writer.start(prefix, revision))
    parts.push(entries.map((entry) => writer.entry(entry)).join(''))
    count += entries.length
    neighbors ??= neighborWarning(prefix, entries)
    onProgress(count)
  }
  parts.push(writer.end())
  return { file: new Blob(parts, { type: `application/${format}` }), count, neighbors }
}
