// Reconstructs what has changed in a prefix from reads at past revisions, which need only read
// access and also work on etcd. Also runs in the browser.

import type { ByteString } from '../../base/encoding/byte-string.js'
import type { SkippedRevisions } from '../../base/errors/error-fields.js'
import { belongsToClient } from '../../domain/keys/client-keys.js'
import { isSameMark, markOf, type PrefixMark } from './instance-report.js'
import type { Scope } from './survey.js'

/** Per prefix. Anything older counts as compacted. */
const maxRevisions = 50

export interface PastEntry {
  readonly key: ByteString
  readonly value: ByteString
  readonly modRevision: number
  readonly isLeased: boolean
}

export interface ReadPast {
  (scope: Scope, revision: number): Promise<readonly PastEntry[] | 'denied' | 'compacted'>
  /** Tells a revision that a recovery skipped from one that is really compacted. */
  findSkipped?(scope: Scope, revision: number): Promise<SkippedRevisions | undefined>
}

/** Stands for a value that cannot be read. */
export const unknownValue: unique symbol = Symbol('unknown')

/** A write of a different value, or a deletion. */
export interface SettingChange {
  readonly prefix: string
  /** Absent if it cannot be read. The revision may then be a later one. */
  readonly key: ByteString | undefined
  readonly revision: number
  readonly before: ByteString | undefined | typeof unknownValue
  readonly after: ByteString | undefined
  /** The prefix may not be read, so this stands for whatever has changed there. */
  readonly isDenied?: boolean
}

export interface PrefixHistory {
  /** Oldest first, and without the keys that belong to clients. */
  readonly changes: readonly SettingChange[]
  /** The versions of clients' keys that existed at only one end of the period. */
  readonly clientKeys: readonly PastEntry[]
}

/**
 * Returns the changes after `since` and up to `until`, or undefined without read access.
 * @param mark that of the prefix at `since`, which reveals a deletion that has been compacted
 * @throws if `until` is compacted
 */
export async function readChanges(
  read: ReadPast,
  scope: Scope,
  { since, until, mark }: { since: number; until: number; mark?: PrefixMark | undefined },
): Promise<PrefixHistory | undefined> {
  const newest = await read(scope, until)
  if (newest === 'denied') return undefined
  if (newest === 'compacted') throw new Error(`revision ${until} has been compacted`)
  const readAt = async (revision: number) => {
    const entries = await read(scope, revision)
    return typeof entries === 'string' ? undefined : entries
  }
  // If `since` was itself skipped, the settings at that revision are lost.
  const readAcrossRecovery = async (revision: number) => {
    const entries = await readAt(revision)
    const skipped = entries ? undefined : await read.findSkipped?.(scope, revision)
    return skipped && skipped.last >= since ? readAt(skipped.last) : entries
  }
  const { prefix } = scope
  const changes: SettingChange[] = []
  let entries = newest
  let at = until
  for (let step = 1; !isSameMark(markOf(entries), mark); step++) {
    const settings = settingsOf(entries)
    const revision = await lastChange(readAcrossRecovery, settings, since, at)
    if (revision <= since) break
    const earlier = step <= maxRevisions ? await readAt(revision - 1) : undefined
    if (earlier === undefined) {
      changes.push(...lostChanges(prefix, entries, { since, revision, mark }))
      break
    }
    changes.push(...differences(prefix, revision, settingsOf(earlier), settings))
    entries = earlier
    at = revision - 1
  }
  const oldest = (await readAt(since)) ?? entries
  const kept = new Set(newest.map(({ key }) => key))
  const clientKeys = [
    ...newest.filter(({ modRevision }) => modRevision > since),
    ...oldest.filter(({ key }) => !kept.has(key)),
  ].filter(belongsToClient)
  return { changes: changes.sort((a, b) => a.revision - b.revision), clientKeys }
}

function settingsOf(entries: readonly PastEntry[]): PastEntry[] {
  return entries.filter((entry) => !belongsToClient(entry))
}

/** The revision since which the settings are as at `until`, as far as it can be read. */
async function lastChange(
  readAt: (revision: number) => Promise<readonly PastEntry[] | undefined>,
  settings: readonly PastEntry[],
  since: number,
  until: number,
): Promise<number> {
  const isSameAt = async (revision: number): Promise<boolean> => {
    const entries = await readAt(revision)
    return entries !== undefined && settingsOf(entries).length === settings.length
  }
  let low = Math.max(since, markOf(settings).modRevision)
  if (await isSameAt(low)) return low
  // A deletion leaves no revision behind, so it takes a binary search.
  let high = until
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2)
    if (await isSameAt(middle)) high = middle
    else low = middle
  }
  return high
}

function differences(
  prefix: string,
  revision: number,
  earlier: readonly PastEntry[],
  later: readonly PastEntry[],
): SettingChange[] {
  const valuesOf = (entries: readonly PastEntry[]) =>
    new Map(entries.map(({ key, value }) => [key, value]))
  const before = valuesOf(earlier)
  const after = valuesOf(later)
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((key) => before.get(key) !== after.get(key))
    .map((key) => ({ prefix, key, revision, before: before.get(key), after: after.get(key) }))
}

/** What the oldest readable entries show of the changes before them. */
function lostChanges(
  prefix: string,
  entries: readonly PastEntry[],
  { since, revision, mark }: { since: number; revision: number; mark: PrefixMark | undefined },
): SettingChange[] {
  const lost: Pick<SettingChange, 'prefix' | 'before'> = { prefix, before: unknownValue }
  const puts = settingsOf(entries)
    .filter(({ modRevision }) => modRevision > since)
    .map(({ key, value, modRevision }) => ({ ...lost, key, revision: modRevision, after: value }))
  const hasDeletion = entries.length < (mark?.keys ?? 0)
  return hasDeletion ? [...puts, { ...lost, key: undefined, revision, after: undefined }] : puts
}
