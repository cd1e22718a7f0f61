import { MetastoreError } from '../base/errors/errors.js'
import { folderOf } from '../transfer/keys/prefix-rule.js'
import { EventType, ListHistoryRequest } from '../wire/index.js'
import type { ClientContext } from './context.js'
import { filterOf, type HistoryOptions, infoOf, type RevisionInfo } from './history.js'
import { callListener } from './listeners.js'
import { describeGap, HistoryFeed, type HistoryGap } from './live/history-feed.js'
import { Subscription } from './live/subscription.js'
import { checkOptions } from './values.js'

export interface FollowHistoryOptions extends HistoryOptions {
  /** Follows one key, even if its name ends with a separator, as in `shop/`. */
  readonly singleKey?: boolean | undefined
  /**
   * Receives each gap that a compaction or a restore leaves, and the loop continues after it.
   * Without it, the loop throws `compacted`.
   */
  readonly onGap?: ((gap: HistoryGap) => unknown) | undefined
}

/** One revision with its changes. Pass its `revision` as `since` to resume after it. */
export interface HistoryRevision<Value> extends RevisionInfo {
  readonly changes: (
    | { readonly type: 'put'; readonly key: string; readonly value: Value }
    | { readonly type: 'delete'; readonly key: string; readonly value: undefined }
  )[]
  /** The number of changes beyond the first 20,000 or 16 MiB, which `history` lists. */
  readonly omitted: number
}

export function followHistory<Value>(
  context: ClientContext<Value>,
  target: string | { readonly prefix: string },
  options: FollowHistoryOptions = {},
): Subscription<HistoryRevision<Value>> {
  checkOptions(options, 'since', 'until', 'author', 'singleKey', 'onGap', 'onError', 'signal')
  const { connection } = context
  const { onGap, signal, singleKey = false } = options
  if (typeof singleKey !== 'boolean') throw new TypeError('singleKey must be a boolean')
  const isFolder = typeof target === 'string' && target !== '' && folderOf(target) === target
  const scope = isFolder && !singleKey ? { prefix: target } : target
  const feed = new HistoryFeed({
    connection,
    request: ListHistoryRequest.create(filterOf(context, scope, options)),
    hasSince: options.since !== undefined,
    onGap: (gap) => {
      if (onGap === undefined) throw new MetastoreError('compacted', describeGap(gap))
      callListener(onGap, gap)
    },
  })
  const { clock, processRef } = connection
  const stop = (): void => feed.close()
  return new Subscription(decode(context, feed, options), { stop, clock, processRef, signal })
}

async function* decode<Value>(
  context: ClientContext<Value>,
  feed: HistoryFeed,
  options: FollowHistoryOptions,
): AsyncGenerator<HistoryRevision<Value>, void> {
  for await (const { info, events, omitted } of feed.revisions()) {
    const changes: HistoryRevision<Value>['changes'] = []
    for (const { type, kv } of events) {
      const key = context.keys.decode(kv.key)
      if (type === EventType.DELETE) changes.push({ type: 'delete', key, value: undefined })
      else {
        const entry = await context.entryOrReport(kv, options)
        if (entry !== undefined) changes.push({ type: 'put', key, value: entry.value })
      }
    }
    if (changes.length + omitted > 0) yield { ...infoOf(info), changes, omitted }
  }
}
