// Decodes the events of a watch, for `client.watch` and `client.watchKey`.

import type { CancelSignal } from '../base/async/cancel-signal.js'
import { type Event, EventType } from '../wire/index.js'
import { Watch } from './concurrency/index.js'
import type { ClientContext, Entry, MalformedValueOptions } from './context.js'
import type { KeyRange } from './keys.js'
import { Subscription } from './live/subscription.js'
import { checkOptions } from './values.js'

/** A watch event. */
export type Change<Value> =
  | {
      readonly type: 'put'
      readonly key: string
      readonly value: Value
      /** The revision of the change. */
      readonly revision: number
      /** See {@link WatchOptions.previous}. */
      readonly previous?: Entry<Value> | undefined
    }
  | {
      readonly type: 'delete'
      readonly key: string
      readonly value: undefined
      readonly revision: number
      /** See {@link WatchOptions.previous}. */
      readonly previous?: Entry<Value> | undefined
    }

export interface WatchOptions extends MalformedValueOptions {
  /** The revision to start from, which can be a past one. Defaults to the next revision. */
  readonly from?: number | undefined
  /**
   * Adds the key's `previous` entry to each change. It is undefined if the key is new, or that
   * version is malformed or compacted.
   */
  readonly previous?: boolean | undefined
  /** Aborting stops the iteration. */
  readonly signal?: CancelSignal | undefined
}

export function watchChanges<Value>(
  context: ClientContext<Value>,
  range: KeyRange,
  options: WatchOptions = {},
): Subscription<Change<Value>> {
  checkOptions(options, 'from', 'previous', 'onError', 'signal')
  const { from, previous = false, signal } = options
  const watch = new Watch(context.calls, { ...range, startRevision: from ?? 0, prevKv: previous })
  const { clock, processRef } = context.connection
  const stop = (): void => watch.close()
  return new Subscription(changesOf(context, watch, options), { stop, clock, processRef, signal })
}

async function* changesOf<Value>(
  context: ClientContext<Value>,
  watch: Watch,
  options: WatchOptions,
): AsyncGenerator<Change<Value>, void> {
  for (let events = await watch.next(); events !== undefined; events = await watch.next()) {
    for (const event of events) {
      const change = await changeOf(context, event, options)
      if (change === undefined) continue
      yield options.previous ? { ...change, previous: await previousOf(context, event) } : change
    }
  }
}

/** Returns undefined for a malformed value that was reported. */
async function changeOf<Value>(
  context: ClientContext<Value>,
  { type, kv }: Event,
  options: MalformedValueOptions,
): Promise<Change<Value> | undefined> {
  const key = context.keys.decode(kv.key)
  const revision = kv.modRevision
  if (type !== EventType.PUT) return { type: 'delete', key, value: undefined, revision }
  const entry = await context.entryOrReport(kv, options)
  return entry && { type: 'put', key, value: entry.value, revision }
}

async function previousOf<Value>(
  context: ClientContext<Value>,
  { prevKv }: Event,
): Promise<Entry<Value> | undefined> {
  // A malformed value must not hide the change that repairs it.
  return prevKv && context.entryOrReport(prevKv, { onError: () => {} })
}
