// Explains why the result of `metastore history` may lack what the user asked for.

import { keyAfter, rangeOf } from '../../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { findSkipped } from '../../../client/find-skipped.js'
import { callHistory, type RemoteStore } from '../../../client/index.js'
import { HistoryService } from '../../../wire/generated/services.js'
import type { ListHistoryRequest } from '../../../wire/index.js'
import { prefixAdvice, revisionOf } from '../../parsing/request-flags.js'
import { historyAdvice, type Named } from './backup-advice.js'
import type { Scope } from './diff-scope.js'
import { exactAdvice, hasLiveKeys } from './history-scope.js'

export interface Listing {
  /** The store's revision when the listing started. */
  readonly revision: number
  /** The operand, if it could have meant a key and was read as a folder. */
  readonly passedOverKey: Buffer | undefined
  readonly scope: Named
  readonly isEmpty: boolean
  /** The oldest printed revision, if `--limit` ended the listing. */
  readonly stoppedAt: number | undefined
}

/** Returns a warning for each gap. A check that fails is one too, since the listing has succeeded. */
export async function findGaps(
  store: RemoteStore,
  request: ListHistoryRequest,
  listing: Listing,
): Promise<string[]> {
  const describe = (error: unknown) => {
    if (!(error instanceof MetastoreError)) throw error
    return `the result may be incomplete: ${error.message}`
  }
  const gaps = await Promise.all([
    futureRevision('since', request.sinceRevision, listing),
    futureRevision('until', request.untilRevision, listing),
    listing.isEmpty ? reversedBounds(store, request).catch(describe) : undefined,
    unknownPeriod(store, request, listing).catch(describe),
    listing.isEmpty ? missingPrefixFlag(store, request).catch(describe) : undefined,
    listing.passedOverKey && missingExactFlag(store, listing.passedOverKey).catch(describe),
  ])
  return gaps.filter((gap) => gap !== undefined)
}

function futureRevision(flag: string, asked: number, { revision }: Listing): string | undefined {
  if (asked <= revision) return undefined
  return (
    `--${flag} ${asked} is a future revision: the current one is ${revision}, ` +
    `and a Unix time is written as @${asked}`
  )
}

/** Compares a time with a revision, which `periodOf` cannot. */
async function reversedBounds(
  store: RemoteStore,
  { sinceRevision, untilRevision, sinceTimeMs, untilTimeMs }: ListHistoryRequest,
): Promise<string | undefined> {
  const timeMs = sinceTimeMs || untilTimeMs
  if (timeMs === 0 || sinceRevision + untilRevision === 0) return undefined
  const revision = await revisionOf(store, { timeMs })
  const isReversed = (untilRevision || revision) < (sinceRevision || revision)
  return isReversed ? '--until is before --since' : undefined
}

/** Checks that the history still reaches back to the start of the listed period. */
async function unknownPeriod(
  store: RemoteStore,
  { key, sinceRevision, sinceTimeMs }: ListHistoryRequest,
  { revision, stoppedAt, scope }: Listing,
): Promise<string | undefined> {
  const compacted = `of the compacted changes, only the last put of each surviving key is listed.\n${historyAdvice(scope)}`
  // Revision 1 is the empty store.
  const oldest = stoppedAt ?? Math.max(sinceRevision, 1) + 1
  try {
    if (stoppedAt === undefined && sinceTimeMs > 0) {
      await callHistory({ rpc: store }, HistoryService.resolve, { timeMs: sinceTimeMs }, {})
    } else if (oldest <= revision) await store.range({ key, revision: oldest, countOnly: true })
    return undefined
  } catch (error) {
    if (hasCode(error, 'future-revision', 'time-not-recorded')) return `--since: ${error.message}`
    if (!hasCode(error, 'compacted')) throw error
    if (stoppedAt === undefined && sinceTimeMs > 0) return `${error.message}; ${compacted}`
    if (await findSkipped(store, key, oldest)) return undefined
    return `part of this history has been compacted; ${compacted}`
  }
}

/** Looks for longer keys that exist, or were deleted recently. */
async function missingPrefixFlag(
  store: RemoteStore,
  { key, rangeEnd }: ListHistoryRequest,
): Promise<string | undefined> {
  if (rangeEnd.length > 0) return undefined
  const name = key.toString()
  const longer = { ...rangeOf(name), key: keyAfter(key) }
  return (await hasReadableKeys(store, longer)) ? prefixAdvice(name) : undefined
}

async function missingExactFlag(store: RemoteStore, key: Buffer): Promise<string | undefined> {
  return (await hasReadableKeys(store, { key })) ? exactAdvice(key) : undefined
}

async function hasReadableKeys(store: RemoteStore, range: Scope['range']): Promise<boolean> {
  try {
    return (await hasLiveKeys(store, range, 'now')) || (await hasLiveKeys(store, range, 'ever'))
  } catch (error) {
    if (hasCode(error, 'permission-denied')) return false
    throw error
  }
}
