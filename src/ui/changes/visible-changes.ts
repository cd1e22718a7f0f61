import { folderOfBytes } from '../../transfer/keys/prefix-rule.js'
import { type Bytes, fromBase64, prefixRange, toBase64 } from '../base/bytes.js'
import type { KeyValue } from '../base/messages.js'
import { CallError, type Server } from '../base/server.js'
import { type Changes, readChanges } from '../keys/key-store.js'
import { readReadable } from '../users/user-store.js'

/** An empty `end` selects one key, and a zero byte all keys from `key` on. */
interface Range {
  readonly key: Bytes
  readonly end: Bytes
}

/** Each request scans up to 30,000 changes, which a busy lock can fill on its own. */
const maxEmptyPages = 10

/** The fields of a `History.List` request. */
export interface ChangesRequest {
  readonly before: string | undefined
  readonly since_revision?: number
}

/**
 * Reads recent changes to the keys in `folder` that the user can read. It stops at revision
 * `knownUpTo`, so that a refresh does not scan the hidden changes again.
 */
export async function readVisibleChanges(
  server: Server,
  folder: Bytes,
  request: ChangesRequest,
  knownUpTo = 0,
): Promise<Changes> {
  const since = request.since_revision ?? 0
  const read = (before: string | undefined) =>
    readPage(server, folder, { ...request, before, since_revision: Math.max(since, knownUpTo) })
  let page = await read(request.before)
  const { readAt } = page
  for (let pages = 1; pages < maxEmptyPages; pages++) {
    if (page.changes.length > 0 || page.nextBefore === undefined) break
    page = await read(page.nextBefore)
  }
  const unread = knownUpTo > since ? String(knownUpTo + 1) : undefined
  return { changes: page.changes, readAt, nextBefore: page.nextBefore ?? unread }
}

async function readPage(server: Server, folder: Bytes, request: ChangesRequest): Promise<Changes> {
  const read = (range: object) =>
    readChanges(server, { ...request, ...range, keys_only: true, limit: 100 })
  const pages = await Promise.all(rangesOf(folder).map((each) => readPermitted(server, each, read)))
  return merged(pages.flat())
}

/** `app` selects the folder `app/` and the key `app`, but not `app-old/`. */
function rangesOf(name: Bytes): Range[] {
  const folder = folderOfBytes(name)
  return folder === name ? [rangeOf(name)] : [rangeOf(folder), { key: name, end: `${name}\0` }]
}

function rangeOf(prefix: Bytes): Range {
  return { key: prefix, end: fromBase64(prefixRange(prefix).range_end) }
}

/** Returns all readable keys that a revision changed, except leased keys and rollout state keys. */
export async function readRevisionKeys(server: Server, revision: string): Promise<Bytes[]> {
  const request = {
    since_revision: Number(revision) - 1,
    until_revision: revision,
    skip_leased: true,
    keys_only: true,
    limit: 1000,
  }
  const found = await readPermitted(server, rangeOf(''), async (range) => {
    const keys: Bytes[] = []
    for (let cursor = {}; ;) {
      const { events, next_before, next_resume_at } = await server.call<{
        events?: { kv: KeyValue }[]
        next_before?: string
        next_resume_at?: string
      }>('metastore/history/list', { ...request, ...range, ...cursor })
      for (const { kv } of events ?? []) keys.push(fromBase64(kv.key))
      if (next_resume_at === undefined) return keys
      cursor = { before: next_before, resume_at: next_resume_at }
    }
  })
  return found.flat()
}

/** Calls `read` for the whole range, or else for each part of it that the user can read. */
async function readPermitted<Result>(
  server: Server,
  wanted: Range,
  read: (range: { key: string; range_end: string }) => Promise<Result>,
): Promise<Result[]> {
  const readRange = ({ key, end }: Range) =>
    read({ key: toBase64(key || '\0'), range_end: toBase64(end) })
  try {
    return [await readRange(wanted)]
  } catch (error) {
    if (!(error instanceof CallError && error.isForbidden) || server.user === undefined) throw error
    const readable = await readReadable(server, server.user)
    return Promise.all(readable.flatMap((range) => clip(range, wanted)).map(readRange))
  }
}

/** Returns the part of `range` inside `bounds`, if any. */
function clip(range: Range, bounds: Range): Range[] {
  const isBelow = (key: Bytes, end: Bytes) => end === '\0' || key < end
  if (range.end === '') {
    return range.key >= bounds.key && isBelow(range.key, bounds.end) ? [range] : []
  }
  // biome-ignore lint/complexity/useMathMinMax: keys are strings
  const key = range.key > bounds.key ? range.key : bounds.key
  const end = range.end !== '\0' && isBelow(range.end, bounds.end) ? range.end : bounds.end
  return isBelow(key, end) ? [{ key, end }] : []
}

/** Merges results back to the oldest revision that all ranges cover. */
function merged(found: readonly Changes[]): Changes {
  const ends = found.flatMap(({ nextBefore }) => (nextBefore === undefined ? [] : +nextBefore))
  const end = Math.max(0, ...ends)
  const changes = found
    .flatMap((each) => each.changes)
    .filter(({ revision }) => Number(revision) >= end)
    .map((change) => [`${change.revision} ${change.key}`, change] as const)
  return {
    // Permissions may overlap.
    changes: [...new Map(changes).values()].sort((one, other) => +other.revision - +one.revision),
    readAt: Math.min(...found.map(({ readAt }) => readAt)),
    nextBefore: end === 0 ? undefined : String(end),
  }
}
