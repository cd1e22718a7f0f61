import type { PointInTime } from '../../base/time/point-in-time.js'
import { isRecordKey } from '../../domain/keys/client-keys.js'
import { folderOfBytes, namesOneKey } from '../../transfer/keys/prefix-rule.js'
import { type Bytes, fromBase64, prefixRange, toBase64 } from '../base/bytes.js'
import { formatBytes, formatCount } from '../base/format.js'
import type { Header, KeyValue } from '../base/messages.js'
import type { Server } from '../base/server.js'
import type { KeyDiff } from '../diff/diff-view.js'
import { rejectPastedSpace } from '../import-export/pasted-space.js'

/** A preview is held in memory. */
const maxPreviewKeys = 100_000
const maxPreviewBytes = 64 * 1024 * 1024

/** One key, or all keys that start with `name`. */
export interface Scope {
  readonly name: Bytes
  readonly isKey: boolean
}

export interface Rollback {
  readonly scope: Scope
  readonly target: string
  /** The rollback fails if its keys have changed after this revision. */
  readonly seenRevision: string | undefined
}

export interface RollbackPreview extends Rollback {
  /** From the current state to the earlier one. */
  readonly changes: readonly KeyDiff[]
  /** Whether keys would be deleted because none existed at the target. */
  readonly deletesAll: boolean
  /** Keys that differ, but belong to a client. */
  readonly skipped: readonly Bytes[]
}

interface DiffResponse {
  readonly diffs?: readonly { before?: KeyValue; after?: KeyValue; leased?: boolean }[]
  readonly next_after?: string
  readonly to_revision: string
}

export async function previewRollback(
  server: Server,
  named: Scope,
  point: PointInTime,
  signal: AbortSignal,
): Promise<RollbackPreview> {
  const target = await resolve(server, point, signal)
  await rejectPastedSpace(server, named.name, signal, target)
  const hasKeys = async (probe: Scope, revision: string) => {
    const request = { ...rangeOf(probe), revision, count_only: true }
    const { count = 0 } = await server.call<{ count?: string }>('kv/range', request, signal)
    return Number(count) > 0
  }
  const isKey = named.isKey || (await namesOneKey(named.name, ['0', target], hasKeys))
  const scope = { name: isKey ? named.name : folderOfBytes(named.name), isKey }
  const request = { ...rangeOf(scope), from_revision: target, limit: 1000 }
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
    if (!next_after) {
      const onlyDeletes = changes.length > 0 && changes.every(({ after }) => after === undefined)
      const deletesAll = onlyDeletes && !(await hasKeys(scope, target))
      return { scope, target, seenRevision: to_revision, changes, skipped, deletesAll }
    }
    cursor = { after: next_after, to_revision }
  }
}

function rangeOf({ name, isKey }: Scope): object {
  return isKey ? { key: toBase64(name) } : prefixRange(name)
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

export interface RollbackOutcome {
  /** The number of keys that were written or deleted. */
  readonly changed: number
  readonly skipped: number
  /** How many of the skipped keys the response names as rollout state keys. */
  readonly skippedRecords: number
  /** Undefined if nothing changed. */
  readonly undo: Rollback | undefined
}

type RollbackResponse = {
  readonly header: Header
  readonly skipped_keys?: readonly string[]
} & Partial<Record<'restored' | 'recreated' | 'deleted' | 'skipped', string>>

export async function rollBack(
  server: Server,
  { scope, target, seenRevision }: Rollback,
): Promise<RollbackOutcome> {
  const response = await server.call<RollbackResponse>('metastore/history/rollback', {
    ...rangeOf(scope),
    target_revision: target,
    if_unchanged_since: seenRevision,
  })
  const { header, restored = 0, recreated = 0, deleted = 0, skipped = 0 } = response
  const changed = Number(restored) + Number(recreated) + Number(deleted)
  const undo = { scope, target: String(Number(header.revision) - 1), seenRevision: header.revision }
  const skippedRecords = (response.skipped_keys ?? []).map(fromBase64).filter(isRecordKey).length
  return { changed, skipped: Number(skipped), skippedRecords, undo: changed > 0 ? undo : undefined }
}
