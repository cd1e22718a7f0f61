import { identityOf, programClient } from '../../base/budgets/fair-queue.js'
import type { SharedLimit } from '../../base/budgets/shared-limit.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import type { Clock } from '../../base/time/clock.js'
import type { ResponseHeader } from '../../wire/index.js'
import type { KeySet } from '../mvcc/key-set.js'
import type { KeyHistory, RevisionEvents } from '../mvcc/reads/history.js'
import { TurnBudget } from './event-batch.js'
import { SyncedWatchers } from './synced-watchers.js'
import { UnsyncedWatchers } from './unsynced-watchers.js'
import {
  HubStream,
  type StreamHost,
  type WatchAccess,
  type WatchSink,
  type WatchStream,
} from './watch-stream.js'
import { memoryOf, type Watcher } from './watcher.js'

/** As in etcd: the default request limit plus message overhead. */
const defaultFragmentBytes = 1.5 * 1024 * 1024 + 512 * 1024
/** By default, gRPC clients accept messages of up to 4 MiB. Some of that is needed for the header. */
const defaultResponseBytes = 4 * 1024 * 1024 - 1024

/** Larger revisions are delivered from history, which yields to the event loop. */
const maxEventsAtOnce = 10_000
/** A watch that follows a read starts a few revisions back, and still counts as up to date. */
const maxLiveRevisions = 100
/** Streams notified of a compaction between yields to the event loop. */
const streamsPerTurn = 256
/** About 1,000 watches. An owner's further ones are delivered apart, where they delay no small owner. */
const bulkBytes = 1024 * 1024

interface PublishedEvents extends RevisionEvents {
  /** Available without building the events. */
  readonly eventCount?: number
  /** Contains the key of every event. Default: all keys. */
  readonly affectedKeys?: KeySet
}

export interface WatchHubOptions {
  /** Its existing revisions are treated as already published. */
  readonly history: KeyHistory
  /** Watches are charged to it, except those of the member and its embedding program. */
  readonly memory: SharedLimit
  readonly clock: Clock
  /** Returns the header for responses. The hub sets its revision. */
  readonly header: () => ResponseHeader
  /** Idle time after which a `progress_notify` watch gets a notification. */
  readonly progressIntervalMs: number
  /** Fragment size for watches with `fragment` set. Default: 2 MiB. */
  readonly fragmentBytes?: number
  /** Size limit for a response that spans several revisions. Default: just under 4 MiB. */
  readonly responseBytes?: number
  /** Yields to the event loop. */
  readonly nextTurn: () => Promise<void>
  /** See {@link TurnBudget}. 512 by default. */
  readonly costPerTurn?: number
  readonly logger: Logger
}

/**
 * Delivers each event to all watchers of its key, exactly once and in order.
 *
 * As in etcd, a synced watcher is up to date and receives new events directly. An unsynced watcher
 * started at an old revision or has a slow client, and catches up from history, which bounds the
 * hub's memory use.
 */
export class WatchHub {
  readonly #streams = new Set<HubStream>()
  readonly #synced: SyncedWatchers
  readonly #syncedBulk: SyncedWatchers
  readonly #unsynced: UnsyncedWatchers
  readonly #host: StreamHost
  readonly #headerOf: (revision: number) => ResponseHeader
  #publishedRevision: number
  #compactedRevision = 0
  #watchers = 0
  #closed = false
  readonly #options: WatchHubOptions

  constructor(options: WatchHubOptions) {
    this.#options = options
    const { history, clock } = options
    this.#publishedRevision = history.revision
    this.#headerOf = (revision) => ({ ...options.header(), revision })
    const publishedRevision = () => this.#publishedRevision
    const { fragmentBytes = defaultFragmentBytes, responseBytes = defaultResponseBytes } = options
    const shared = {
      history,
      clock,
      fragmentBytes,
      responseBytes,
      publishedRevision,
      header: this.#headerOf,
      logger: options.logger,
    }
    const newBudget = () => new TurnBudget(options.nextTurn, options.costPerTurn)
    const newSynced = () =>
      new SyncedWatchers({
        ...shared,
        budget: newBudget(),
        onUnsynced: (watcher) => this.#unsynced.add(watcher, 'live'),
      })
    this.#synced = newSynced()
    this.#syncedBulk = newSynced()
    this.#unsynced = new UnsyncedWatchers({
      ...shared,
      // Separate budgets keep synced and unsynced watchers from starving each other.
      budget: newBudget(),
      onSynced: (watcher) => this.#syncedFor(watcher).add(watcher),
    })
    this.#host = this.#streamHost()
  }

  /** The number of active watches. */
  get watcherCount(): number {
    return this.#watchers
  }

  get streamCount(): number {
    return this.#streams.size
  }

  /** The number of watches that are catching up. */
  get unsyncedCount(): number {
    return this.#unsynced.size
  }

  /**
   * Call for every revision, in order, as soon as it is applied. Events must include `prevKv` if
   * there is one. Delivery may span several event loop turns.
   */
  publish(events: PublishedEvents): void {
    const { revision } = events
    invariant(
      revision === this.#publishedRevision + 1,
      `revision ${revision} was published after ${this.#publishedRevision}`,
    )
    this.#publishedRevision = revision
    if (events.eventCount !== undefined && events.eventCount > maxEventsAtOnce) {
      this.#unsynced.revisionsSkipped()
      this.#synced.revisionsSkipped(revision, revision, events.affectedKeys)
      this.#syncedBulk.revisionsSkipped(revision, revision, events.affectedKeys)
      return
    }
    this.#unsynced.published(events)
    this.#synced.publish(events)
    this.#syncedBulk.publish(events)
  }

  /**
   * Call after installing a snapshot or raising the revision. The new revisions were never
   * published, so all watchers catch up from history.
   */
  restored(): void {
    const { revision } = this.#options.history
    const nextRevision = this.#publishedRevision + 1
    invariant(
      revision >= this.#publishedRevision,
      'a restored state must not be older than the current one',
    )
    this.#publishedRevision = revision
    this.#unsynced.revisionsSkipped()
    this.#synced.revisionsSkipped(nextRevision, revision)
    this.#syncedBulk.revisionsSkipped(nextRevision, revision)
    this.compacting(this.#options.history.compactedRevision)
  }

  /**
   * Call when a compaction is applied, after publishing the revisions before it. An idle watch's
   * client would resume from a compacted revision, so it is told the current one.
   */
  compacting(revision: number): void {
    this.#compactedRevision = Math.max(this.#compactedRevision, revision)
    void this.#notifyOfCompaction()
  }

  async #notifyOfCompaction(): Promise<void> {
    let count = 0
    for (const stream of [...this.#streams]) {
      stream.compacting(this.#compactedRevision)
      if (++count % streamsPerTurn === 0) await this.#options.nextTurn()
    }
  }

  /**
   * Opens a watch stream, which the caller must close. `access` authorizes watches and allows all
   * by default. A new watch that it denies is checked again after `catchUp`, which must not reject.
   * @throws MetastoreError `server-stopped` if the hub is closed
   */
  open(
    sink: WatchSink,
    access: WatchAccess = () => {},
    client = programClient,
    catchUp?: () => Promise<void>,
  ): WatchStream {
    if (this.#closed) throw new MetastoreError('server-stopped')
    const stream = new HubStream(this.#host, sink, access, client, catchUp)
    this.#streams.add(stream)
    return stream
  }

  /** Cancels watches whose clients have lost read permission. */
  permissionsChanged(): void {
    for (const stream of this.#streams) stream.permissionsChanged()
  }

  /** Closes all streams. Idempotent. */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    for (const stream of [...this.#streams]) stream.end(new MetastoreError('server-stopped'))
    this.#unsynced.close()
  }

  #streamHost(): StreamHost {
    const hub = this
    return {
      clock: this.#options.clock,
      progressIntervalMs: this.#options.progressIntervalMs,
      get revision() {
        return hub.#publishedRevision
      },
      get compactedRevision() {
        return hub.#options.history.compactedRevision
      },
      isSynced: (watcher) => {
        return watcher.state === 'synced' && !this.#syncedFor(watcher).hasPendingEvents(watcher)
      },
      header: this.#headerOf,
      register: (watcher) => this.#register(watcher),
      unregister: (watcher) => this.#unregister(watcher),
      drained: (stream) => this.#unsynced.resume(stream),
      closed: (stream) => this.#streams.delete(stream),
    }
  }

  #syncedFor({ isBulk }: Watcher): SyncedWatchers {
    return isBulk ? this.#syncedBulk : this.#synced
  }

  #register(watcher: Watcher): boolean {
    const { memory } = this.#options
    const owner = identityOf(watcher.stream.client)
    if (owner !== programClient && !memory.tryTake(owner, memoryOf(watcher))) return false
    watcher.isBulk = memory.heldBy(owner) > bulkBytes
    this.#watchers++
    const missed = this.#publishedRevision + 1 - watcher.nextRevision
    if (missed <= 0) this.#syncedFor(watcher).add(watcher)
    else this.#unsynced.add(watcher, missed <= maxLiveRevisions ? 'live' : 'replay')
    return true
  }

  #unregister(watcher: Watcher): void {
    const owner = identityOf(watcher.stream.client)
    if (owner !== programClient) this.#options.memory.release(owner, memoryOf(watcher))
    this.#watchers--
    if (watcher.state === 'synced') this.#syncedFor(watcher).delete(watcher)
    else this.#unsynced.delete(watcher)
    watcher.state = 'ended'
  }
}
