import type { Clock } from '../base/clock.js'
import { invariant, MetastoreError } from '../base/errors.js'
import type { KeySet } from '../mvcc/key-set.js'
import type { History, RevisionEvents } from '../mvcc/reads/history.js'
import type { ResponseHeader } from '../wire/index.js'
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
import type { Watcher } from './watcher.js'

/** As in etcd: the default limit for requests, and some space for the message around them. */
const defaultFragmentBytes = 1.5 * 1024 * 1024 + 512 * 1024
/** By default, gRPC clients accept messages of up to 4 MiB. Some of that is needed for the header. */
const defaultResponseBytes = 4 * 1024 * 1024 - 1024

/** Of a revision with more events, watchers read them from the history, which lets other work go on. */
const maxEventsAtOnce = 10_000

interface PublishedEvents extends RevisionEvents {
  /** Known before the events are made. */
  readonly eventCount?: number
  /** Contains the key of every event. Default: all keys. */
  readonly affectedKeys?: KeySet
}

export interface WatchHubOptions {
  /** The revisions that it has when the hub is created count as published. */
  readonly history: History
  readonly clock: Clock
  /** Returns the header for responses. The hub sets its revision. */
  readonly header: () => ResponseHeader
  /** A watch with `progress_notify` gets a notification when it had no events for so long. */
  readonly progressIntervalMs: number
  /** Watches with `fragment` get larger responses in fragments of this size. 2 MiB by default. */
  readonly fragmentBytes?: number
  /** A response with events of several revisions is smaller than this. Just below 4 MiB by default. */
  readonly responseBytes?: number
  /** Resolves after other work of the process has run. */
  readonly nextTurn: () => Promise<void>
  /** See {@link TurnBudget}. 512 by default. */
  readonly costPerTurn?: number
  /** Called if events could not be read. The hub tries again later. */
  readonly onReadError?: (error: unknown) => void
}

/**
 * Sends each event to all watchers of its key, exactly once and in order.
 *
 * As in etcd, a watcher is either synced or unsynced. A synced one has received all events so far and gets new ones at
 * once. An unsynced one still needs events of the past, because it began there or because its client read too slowly.
 * They are read from the history, so the hub never has to keep many events in memory.
 */
export class WatchHub {
  private readonly streams = new Set<HubStream>()
  private readonly synced: SyncedWatchers
  private readonly unsynced: UnsyncedWatchers
  private readonly host: StreamHost
  private readonly headerOf: (revision: number) => ResponseHeader
  private publishedRevision: number
  private watchers = 0
  private closed = false

  constructor(private readonly options: WatchHubOptions) {
    const { history, clock } = options
    this.publishedRevision = history.revision
    this.headerOf = (revision) => ({ ...options.header(), revision })
    const publishedRevision = () => this.publishedRevision
    const { fragmentBytes = defaultFragmentBytes, responseBytes = defaultResponseBytes } = options
    const { onReadError = () => {} } = options
    const shared = {
      history,
      clock,
      fragmentBytes,
      responseBytes,
      publishedRevision,
      header: this.headerOf,
      onReadError,
    }
    const newBudget = () => new TurnBudget(options.nextTurn, options.costPerTurn)
    this.synced = new SyncedWatchers({
      ...shared,
      budget: newBudget(),
      onUnsynced: (watcher) => this.unsynced.add(watcher),
    })
    this.unsynced = new UnsyncedWatchers({
      ...shared,
      // Each has a budget of its own, so that neither can keep the other waiting.
      budget: newBudget(),
      onSynced: (watcher) => this.synced.add(watcher),
    })
    this.host = this.streamHost()
  }

  /** The number of watches that were neither cancelled nor closed with their stream. */
  get watcherCount(): number {
    return this.watchers
  }

  get streamCount(): number {
    return this.streams.size
  }

  /** The number of watches that still need events of the past. */
  get unsyncedCount(): number {
    return this.unsynced.size
  }

  /**
   * To be called for every revision, in order, as soon as it is applied. The events must have `prevKv` where there is
   * one. If there are many watchers, some get the events only in later turns of the event loop.
   */
  publish(events: PublishedEvents): void {
    const { revision } = events
    invariant(
      revision === this.publishedRevision + 1,
      `revision ${revision} was published after ${this.publishedRevision}`,
    )
    this.publishedRevision = revision
    if (events.eventCount !== undefined && events.eventCount > maxEventsAtOnce) {
      this.unsynced.revisionsSkipped()
      this.synced.revisionsSkipped(revision, revision, events.affectedKeys)
      return
    }
    this.unsynced.published(events)
    this.synced.publish(events)
  }

  /**
   * To be called when a snapshot from the leader has replaced the state. Its new revisions were not published, so all
   * watchers read them from the history.
   */
  restored(): void {
    const { revision } = this.options.history
    const nextRevision = this.publishedRevision + 1
    invariant(
      revision >= this.publishedRevision,
      'a restored state must not be older than the current one',
    )
    this.publishedRevision = revision
    this.unsynced.revisionsSkipped()
    this.synced.revisionsSkipped(nextRevision, revision)
  }

  /**
   * Opens a stream of watches, which the caller has to close.
   * `access` says which keys the client may watch. Default: all.
   * @throws MetastoreError `server-stopped` if the hub is closed
   */
  open(sink: WatchSink, access: WatchAccess = () => {}): WatchStream {
    if (this.closed) throw new MetastoreError('server-stopped')
    const stream = new HubStream(this.host, sink, access)
    this.streams.add(stream)
    return stream
  }

  /** Ends the watches whose clients may no longer read their keys. */
  rightsChanged(): void {
    for (const stream of this.streams) stream.rightsChanged()
  }

  /** Closes all streams. Idempotent. */
  close(): void {
    if (this.closed) return
    this.closed = true
    for (const stream of [...this.streams]) stream.end(new MetastoreError('server-stopped'))
    this.unsynced.close()
  }

  private streamHost(): StreamHost {
    const hub = this
    return {
      clock: this.options.clock,
      progressIntervalMs: this.options.progressIntervalMs,
      get revision() {
        return hub.publishedRevision
      },
      isSynced: (watcher) => {
        return watcher.state === 'synced' && !this.synced.hasPendingEvents(watcher)
      },
      header: this.headerOf,
      register: (watcher) => this.register(watcher),
      unregister: (watcher) => this.unregister(watcher),
      drained: (stream) => this.unsynced.resume(stream),
      closed: (stream) => this.streams.delete(stream),
    }
  }

  private register(watcher: Watcher): void {
    this.watchers++
    if (watcher.nextRevision > this.publishedRevision) this.synced.add(watcher)
    else this.unsynced.add(watcher)
  }

  private unregister(watcher: Watcher): void {
    this.watchers--
    if (watcher.state === 'synced') this.synced.delete(watcher)
    else this.unsynced.delete(watcher)
    watcher.state = 'ended'
  }
}
