import type { PointInTime } from '../../base/point-in-time.js'
import { type Bytes, fromBase64, prefixRange } from '../base/bytes.js'
import { formatBytes, formatCount } from '../base/format.js'
import type { Header, KeyValue } from '../base/messages.js'
import type { Server } from '../base/server.js'
import type { KeyDiff } from '../diff/diff-view.js'

/** A preview is held in memory. */
const maxPreviewKeys = 100_000
const maxPreviewBytes = 64 * 1024 * 1024

/** A rollback of `folder` to `target`, valid while the folder is as it was at `seenRevision`. */
export interface Restore {
  readonly folder: Bytes
  readonly target: string
  readonly seenRevision: string
}

export interface RestorePreview extends Restore {
  /** From the current state to the restored one. */
  readonly changes: readonly KeyDiff[]
  /** Keys that differ, but are attached to a lease. */
  readonly skipped: readonly Bytes[]
}

interface DiffResponse {
  readonly diffs?: readonly { before?: KeyValue; after?: KeyValue; leased?: boolean }[]
  readonly next_after?: string
  readonly to_revision: string
}

export async function previewRestore(
  server: Server,
  folder: Bytes,
  point: PointInTime,
  signal: AbortSignal,
): Promise<RestorePreview> {
  const target = await resolve(server, point, signal)
  const request = { ...prefixRange(folder), from_revision: target, limit: 1000 }
  const changes: KeyDiff[] = []
  const skipped: Bytes[] = []
  let bytes = 0
  let cursor = {}
  for (;;) {
    const { diffs, next_after, to_revision } = await server.call<DiffResponse>(
      'metastore/history/diff',
      { ...request, ...cursor },
      signal,
    )
    for (const { before: past, after: current, leased } of diffs ?? []) {
      const key = fromBase64((past ?? current)?.key)
      const [before, after] = [current, past].map((kv) => kv && fromBase64(kv.value))
      if (leased) skipped.push(key)
      else changes.push({ key, before, after })
      bytes += key.length + (before?.length ?? 0) + (after?.length ?? 0)
    }
    if (changes.length + skipped.length > maxPreviewKeys || bytes > maxPreviewBytes) {
      const limits = `${formatCount(maxPreviewKeys)} keys or ${formatBytes(maxPreviewBytes)}`
      throw new Error(`the diff exceeds ${limits}; choose a smaller folder`)
    }
    if (!next_after) return { folder, target, seenRevision: to_revision, changes, skipped }
    cursor = { after: next_after, to_revision }
  }
}

async function resolve(server: Server, point: PointInTime, signal: AbortSignal): Promise<string> {
  if ('revision' in point) return String(point.revision)
  const { revision } = await server.call<{ revision: string }>(
    'metastore/history/resolve',
    { time_ms: point.timeMs },
    signal,
  )
  return revision
}

/** Returns the restore that undoes this one. */
export async function restoreFolder(
  server: Server,
  { folder, target, seenRevision }: Restore,
): Promise<Restore> {
  const { header } = await server.call<{ header: Header }>('metastore/history/rollback', {
    ...prefixRange(folder),
    target_revision: target,
    if_unchanged_since: seenRevision,
  })
  return { folder, target: seenRevision, seenRevision: header.revision ?? seenRevision }
}
