// Plans the undo of one revision, as `git revert` does for a commit.

import { areLostOffsets, belongsToClient, type HasTopic } from '../domain/keys/client-keys.js'
import { type Change, fitsOneRevision, type TransactionLimits } from './import-plan.js'
import type { ByteString, StoredEntry } from './stored-entry.js'

/** A key that a revision wrote or deleted. An entry is undefined while the key does not exist. */
export interface RevisedKey {
  readonly key: ByteString
  readonly before: StoredEntry | undefined
  readonly after: StoredEntry | undefined
  readonly current: StoredEntry | undefined
}

/**
 * The response of `History.Revision` (`metastore/history/revision`, with `{ revision }`). That
 * request fails for a revision that is compacted, in the future, too large or partly unreadable.
 */
export interface RevisionContents {
  /** In key order. */
  readonly keys: readonly RevisedKey[]
  readonly hasTopicMetadata: boolean
}

export interface UndoPlan {
  /** In key order. Write them with `prepareAtomicWrite`. */
  readonly changes: readonly Change[]
  /** Those of `changes` that overwrite a later change. The user must confirm them. */
  readonly conflicts: readonly Change[]
  /** The keys that are left to their clients. */
  readonly skipped: readonly ByteString[]
  /** The number of keys that already have their previous value. */
  readonly unchanged: number
}

/** The revision cannot be undone. */
export class UndoError extends Error {}

/**
 * Compares values, so a key that has changed and changed back is no conflict. Like a rollback,
 * it skips a key that belongs to a client, here before the revision, after it or now, but restores
 * lost consumer offsets.
 * @param limits those of `Keys.Import`
 * @param hasTopic from `readTopics`, for the entries before the revision
 * @throws UndoError
 */
export function planUndo(
  revision: number,
  { keys, hasTopicMetadata }: RevisionContents,
  limits: TransactionLimits,
  hasTopic: HasTopic,
): UndoPlan {
  if (hasTopicMetadata) {
    throw new UndoError(
      `revision ${revision} changed topic metadata, which only the topic commands can change`,
    )
  }
  const changes: Change[] = []
  const conflicts: Change[] = []
  const skipped: ByteString[] = []
  let unchanged = 0
  for (const { key, before, after, current } of keys) {
    if (
      [before, after, current].some(belongsToClient) &&
      !areLostOffsets(before, current, hasTopic)
    ) {
      skipped.push(key)
    } else if (before?.value === after?.value) {
      // The revision wrote the value that the key already had, so any later change stays.
    } else if (current?.value === before?.value) {
      unchanged++
    } else {
      const change = { key, before: current, after: before?.value }
      changes.push(change)
      if (current?.value !== after?.value) conflicts.push(change)
    }
  }
  if (!fitsOneRevision(changes, undefined, limits)) {
    throw new UndoError(
      `revision ${revision} is too large to undo: one write holds up to ${limits.maxOperations} ` +
        `changes and ${limits.maxBytes} bytes; roll back its prefix to revision ${revision - 1} instead, ` +
        'which also reverts every later change there',
    )
  }
  return { changes, conflicts, skipped, unchanged }
}

/** The reason that an undo records if the user gives none. */
export function defaultUndoReason(revision: number): string {
  return `undo of revision ${revision}`
}

export function isDefaultUndoReason(reason: string): boolean {
  return reason === defaultUndoReason(Number(reason.split(' ').at(-1)))
}
