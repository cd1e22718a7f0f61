import { SharedLimit } from '../../../src/base/budgets/shared-limit.js'
import { WatchHub, type WatchHubOptions } from '../../../src/store/watch/watch-hub.js'
import type { WatchStream } from '../../../src/store/watch/watch-stream.js'
import { FakeClock } from '../../support/fake-clock.js'
import { backgroundErrorLogger } from '../../support/listening-logger.js'
import { RecordingSink } from '../../support/recording-sink.js'
import { type WatchFields, watchRequest } from '../../support/requests.js'
import { type Change, ModelHistory } from './model-history.js'

export const progressIntervalMs = 600_000

/** A watch hub over a {@link ModelHistory}. */
export class WatchSetup {
  readonly history = new ModelHistory()
  readonly clock = new FakeClock()
  readonly readErrors: unknown[] = []
  readonly hub: WatchHub

  constructor(options: Partial<WatchHubOptions> = {}) {
    this.hub = new WatchHub({
      history: this.history,
      memory: new SharedLimit(Number.POSITIVE_INFINITY),
      clock: this.clock,
      header: () => ({ clusterId: 7n, memberId: 8n, revision: 999_999, raftTerm: 2 }),
      progressIntervalMs,
      nextTurn: settledTurn,
      logger: backgroundErrorLogger((_what, error) => this.readErrors.push(error)),
      ...options,
    })
  }

  open(): { readonly sink: RecordingSink; readonly stream: WatchStream } {
    const sink = new RecordingSink()
    return { sink, stream: this.hub.open(sink) }
  }

  /** Creates a watch on a new stream. */
  watch(request: WatchFields = {}): { readonly sink: RecordingSink; readonly stream: WatchStream } {
    const opened = this.open()
    opened.stream.create(watchRequest(request))
    return opened
  }

  put(key: string, value: string): void {
    this.change({ put: key, value })
  }

  delete(key: string): void {
    this.change({ delete: key })
  }

  /** Makes all changes in one revision and publishes it. */
  change(...changes: readonly Change[]): void {
    const batch = this.history.change(...changes)
    if (batch !== undefined) this.hub.publish(batch)
  }
}

/** There is no other work in these tests. */
async function settledTurn(): Promise<void> {}
