// Selects the keys of `history`: a folder or one key, by the rule of `diff` and `rollback`.

import { rangeOf, toByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError, hasCode } from '../../../base/errors/errors.js'
import { callHistory, historyPages, type RemoteStore } from '../../../client/index.js'
import { folderOf, namesOneKey } from '../../../transfer/keys/prefix-rule.js'
import { HistoryService } from '../../../wire/generated/services.js'
import type { ListHistoryRequest, ListHistoryResponse } from '../../../wire/index.js'
import { selectionOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { Scope } from './diff-scope.js'

type Range = Scope['range']

/** Whether a range has keys now, or has changes in the history. */
export type HasKeys = (range: Range, when: 'now' | 'ever') => Promise<boolean>

/**
 * Returns the ranges that the operand can mean: one, or a folder and then a key.
 * @throws MetastoreError `configuration-invalid`
 */
export function possibleRanges(command: Subcommand<'history'>): Range[] {
  const { exact, prefix } = command.flags
  if (exact && prefix) throw configurationError('history: --exact cannot be combined with --prefix')
  const given = selectionOf(command)
  if (exact || prefix) return [given]
  const [name = ''] = command.operands
  const folder = rangeOf(folderOf(name))
  return folderOf(name) === name ? [folder] : [folder, given]
}

/** Returns undefined if the operand can mean a folder or a key, and neither is known. */
export async function chooseRange(
  ranges: readonly Range[],
  hasKeys: HasKeys,
): Promise<Range | undefined> {
  const [folder, key] = ranges
  if (folder === undefined || key === undefined) return folder
  let isKnown = false
  const isKey = await namesOneKey(
    toByteString(key.key),
    ['now', 'ever'] as const,
    async ({ isKey }, when) => {
      isKnown = await hasKeys(isKey ? key : folder, when)
      return isKnown
    },
  )
  if (!isKnown) return undefined
  return isKey ? key : folder
}

export function exactAdvice(key: Buffer): string {
  return `${quote(key.toString())} was read as a folder; add --exact for the key of that name`
}

/** An unknown name is a key, unless the user may read only the folder. */
export async function findRange(store: RemoteStore, ranges: readonly Range[]): Promise<Range> {
  const denied = new Set<Range>()
  const chosen = await chooseRange(ranges, (range, when) =>
    hasLiveKeys(store, range, when).catch((error: unknown) => {
      if (!hasCode(error, 'permission-denied')) throw error
      denied.add(range)
      return false
    }),
  )
  return chosen ?? ranges.findLast((range) => !denied.has(range)) ?? (ranges.at(-1) as Range)
}

export async function hasLiveKeys(
  store: RemoteStore,
  range: Range,
  when: 'now' | 'ever',
): Promise<boolean> {
  const request = { ...range, limit: 1, keysOnly: true }
  if (when === 'now') return (await store.range(request)).kvs.length > 0
  for await (const { events } of livePages(store, request)) if (events.length > 0) return true
  return false
}

export function livePages(
  store: RemoteStore,
  request: Partial<ListHistoryRequest>,
): AsyncIterable<ListHistoryResponse> {
  return historyPages((cursor) =>
    callHistory({ rpc: store }, HistoryService.list, { ...request, ...cursor }, {}),
  )
}
