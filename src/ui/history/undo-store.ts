import { countClientKeys } from '../../domain/keys/client-keys.js'
import {
  defaultTransactionLimits,
  defaultUndoReason,
  planUndo,
  prepareAtomicWrite,
  readTopics,
  type StoredEntry,
  type UndoPlan,
  WriteConflict,
} from '../../transfer/index.js'
import { type Bytes, excerpt, fromBase64 } from '../base/bytes.js'
import { formatCount, formatCounted } from '../base/format.js'
import type { KeyValue } from '../base/messages.js'
import type { Server } from '../base/server.js'
import type { KeyDiff } from '../diff/diff-view.js'
import { entryOf, transferStoreOf } from '../import-export/json-store.js'

export interface UndoPreview {
  readonly plan: UndoPlan
  /** Conflicts come first, so that they are visible without scrolling. */
  readonly changes: readonly KeyDiff[]
  readonly skipped: readonly Bytes[]
}

interface RevisionResponse {
  readonly changes?: readonly Partial<Record<'before' | 'after' | 'current', KeyValue>>[]
  readonly has_topic_metadata?: boolean
}

export async function previewUndo(
  server: Server,
  revision: number,
  signal?: AbortSignal,
): Promise<UndoPreview> {
  const store = transferStoreOf(server, signal)
  const [response, limits = defaultTransactionLimits] = await Promise.all([
    server.call<RevisionResponse>('metastore/history/revision', { revision }, signal),
    store.readAtomicLimits(),
  ])
  const entry = (kv: KeyValue | undefined): StoredEntry | undefined => kv && entryOf(kv)
  const keys = (response.changes ?? []).map(({ before, after, current }) => {
    const key = fromBase64((before ?? after)?.key)
    return { key, before: entry(before), after: entry(after), current: entry(current) }
  })
  const hasTopicMetadata = response.has_topic_metadata ?? false
  const hasTopic = await readTopics(
    store,
    keys.map(({ before }) => before),
  )
  const plan = planUndo(revision, { keys, hasTopicMetadata }, limits, hasTopic)
  const conflicts = new Set(plan.conflicts)
  const changes = [...conflicts, ...plan.changes.filter((change) => !conflicts.has(change))].map(
    (change) => ({ ...change, before: change.before?.value, isConflict: conflicts.has(change) }),
  )
  return { plan, changes, skipped: plan.skipped }
}

/** Returns the new revision. Writes nothing if one of the keys has changed since the preview. */
export async function applyUndo(server: Server, { changes }: UndoPlan): Promise<number> {
  const write = await prepareAtomicWrite(transferStoreOf(server), changes)
  try {
    return await write()
  } catch (error) {
    if (!(error instanceof WriteConflict)) throw error
    const name = error.key === undefined ? 'a key' : excerpt(error.key, 200)
    throw new Error(`${name} changed after the preview, so nothing was written`)
  }
}

/** Undoes a deletion, except for the keys that were written since. Returns the outcome as a message. */
export async function undoDeletion(server: Server, revision: number): Promise<string> {
  const { plan } = await previewUndo(server, revision)
  const { conflicts, skipped } = plan
  const changes = plan.changes.filter(({ before }) => before === undefined)
  const writer = server.withReason(defaultUndoReason(revision))
  if (changes.length > 0) await applyUndo(writer, { ...plan, changes })
  return [
    `Restored ${formatCounted(changes.length, 'key')}.`,
    conflicts.length > 0 && `Kept the newer value of ${formatCounted(conflicts.length, 'key')}.`,
    skipped.length > 0 && `Skipped ${countClientKeys(skipped, formatCounted)}.`,
  ]
    .filter((text) => text !== false)
    .join(' ')
}

/** Undoes a revision without a preview, unless a key has changed or was leased since. */
export async function undoAtOnce(server: Server, revision: number): Promise<void> {
  const { plan } = await previewUndo(server, revision)
  const changed = plan.conflicts[0]?.key ?? plan.skipped[0]
  if (changed !== undefined) {
    const advice = `for a preview, undo revision ${formatCount(revision)} in Changes`
    throw new Error(`${excerpt(changed, 200)} has changed since; ${advice}`)
  }
  if (plan.changes.length > 0) await applyUndo(server.withReason(defaultUndoReason(revision)), plan)
}
