import { abortable, CancelSource } from '../../base/async/cancel-signal.js'
import { type Credentials, isTemporary } from '../../base/errors/error-kinds.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { WatchResponse } from '../../wire/index.js'
import type { WatchControl, WatchListener } from '../concurrency/index.js'
import type { Channel, Link } from './channel.js'
import { errorOfRejection } from './open-call.js'
import { RemoteWatch, type WatchHost } from './remote-watch.js'
import { servesReads } from './serves-reads.js'
import { mayBeDenial, WatchCall } from './watch-call.js'

/** Keeps a client that logs in often well below the stream limit of a proxy. */
const maxOldCalls = 8

export interface WatchStreamOptions {
  readonly channel: Channel
  readonly clock: Clock
  readonly credentials: Credentials
  /** Retires the link's connection or token if the error calls for another server or a new login. */
  readonly failOver: (link: Link, error: unknown) => void
}

/**
 * Runs watches on one stream, which is open while there are any. After a temporary
 * error, they resume together on the next server.
 *
 * A stream keeps the token that opened it. Once that is rejected, new watches go to a new stream,
 * and the running ones stay on the old one, so that they do not depend on the next login. They also
 * stay when a timeout moves requests away from a healthy server.
 */
export class WatchStream implements WatchHost {
  readonly #options: WatchStreamOptions
  /** With the time at which each was first started. */
  readonly #watches = new Map<RemoteWatch, number>()
  /** The watches that stayed on an old stream, oldest first. They are not in `#watches`. */
  readonly #stayed = new Map<RemoteWatch, WatchCall>()
  readonly #checked = new WeakSet<Link['connection']>()
  #running: CancelSource | undefined
  #current:
    | { readonly call: WatchCall; readonly end: (error: unknown, keepsRunning?: boolean) => void }
    | undefined
  #failures = 0
  #uncreatedCount = 0
  #allCreated = Promise.resolve()
  #loginFailed = new CancelSource()

  constructor(options: WatchStreamOptions) {
    this.#options = options
  }

  /**
   * Resolves once the watches so far are created or closed. Undefined if they already are.
   * Rejects if a login fails, which a watch may outlast but a request must report.
   */
  get pendingCreation(): Promise<void> | undefined {
    return this.#uncreatedCount === 0 ? undefined : abortable(this.#allCreated, this.#loginFailed)
  }

  watch(listener: WatchListener): WatchControl {
    const { promise: created, resolve } = Promise.withResolvers<void>()
    this.#uncreatedCount++
    this.#allCreated = this.#allCreated.then(() => created)
    return new RemoteWatch(this, listener, () => {
      this.#uncreatedCount--
      resolve()
    })
  }

  start(watch: RemoteWatch): void {
    this.#leaveOldCall(watch)
    if (!this.#watches.has(watch)) this.#watches.set(watch, this.#options.clock.nowMs())
    if (!watch.isSuspended) this.#current?.call.start(watch)
    if (this.#running !== undefined) return
    this.#running = new CancelSource()
    this.#failures = 0
    void this.#run(this.#running)
  }

  suspend(watch: RemoteWatch): void {
    this.#callOf(watch)?.suspend(watch)
  }

  requestProgress(watch: RemoteWatch): void {
    this.#callOf(watch)?.requestProgress(watch)
  }

  remove(watch: RemoteWatch): void {
    this.#leaveOldCall(watch)
    if (!this.#watches.delete(watch)) return
    if (this.#watches.size > 0) {
      this.#current?.call.remove(watch)
      return
    }
    this.#stopRunning()
    this.#current?.end(undefined)
  }

  isCreatingOn({ connection }: Link): boolean {
    return this.#current?.call.link.connection === connection && this.#current.call.isCreating
  }

  /** Moves the watches off a retired connection, where a new watch would hold up all requests. */
  leave({ connection }: Link): void {
    if (this.#current?.call.link.connection === connection) {
      this.#current.end(new MetastoreError('connection-lost'))
    }
    for (const call of new Set(this.#stayed.values())) {
      if (call.link.connection === connection) this.#endOldCall(call)
    }
  }

  /**
   * Retires a connection. Its running watches stay if the server proves healthy, because a quiet
   * watch cannot resume on etcd after a compaction.
   */
  async retireAfterTimeout(link: Link): Promise<void> {
    const { connection } = link
    if (this.#checked.has(connection)) return
    this.#checked.add(connection)
    const watches = [...this.#watches.keys(), ...this.#stayed.keys()]
    const watch = watches.find((each) => this.#callOf(each)?.link.connection === connection)
    const isHealthy = watch && servesReads(link, watch.request.key, this.#options.clock)
    this.#options.channel.retire(connection)
    if (this.#current?.call.link.connection === connection) {
      this.#current.end(new MetastoreError('connection-lost'), true)
    }
    if (!(await isHealthy)) this.leave(link)
  }

  /** Ends every watch with the error. */
  end(error: MetastoreError): void {
    this.#current?.call.close()
    for (const watch of [...this.#watches.keys(), ...this.#stayed.keys()]) watch.end(error)
  }

  #stopRunning(): void {
    this.#running?.abort(undefined)
    this.#running = undefined
  }

  #callOf(watch: RemoteWatch): WatchCall | undefined {
    return this.#stayed.get(watch) ?? this.#current?.call
  }

  /** Leaves the running watches on the call, and takes the others off it. */
  #keepAsOldCall(call: WatchCall): void {
    for (const watch of [...this.#watches.keys()]) {
      if (call.isRunning(watch)) {
        this.#watches.delete(watch)
        this.#stayed.set(watch, call)
      } else call.remove(watch)
    }
    if (call.isEmpty) call.close()
    if (this.#watches.size === 0) this.#stopRunning()
    const [oldest, ...others] = new Set(this.#stayed.values())
    if (oldest !== undefined && others.length >= maxOldCalls) this.#endOldCall(oldest)
  }

  #leaveOldCall(watch: RemoteWatch): void {
    const call = this.#stayed.get(watch)
    this.#stayed.delete(watch)
    call?.remove(watch)
    if (call?.isEmpty) call.close()
  }

  /** Resumes the call's watches on the current stream. */
  #endOldCall(call: WatchCall): void {
    call.close()
    for (const [watch, its] of [...this.#stayed]) {
      if (its !== call) continue
      watch.interrupted()
      // Its listener may have closed it.
      if (this.#stayed.has(watch)) this.start(watch)
    }
  }

  async #run(running: CancelSource): Promise<void> {
    const { channel, clock, failOver } = this.#options
    while (!running.aborted) {
      let link: Link | undefined
      try {
        link = await channel.connect(running)
        if (!running.aborted) await this.#watchOn(link)
      } catch (error) {
        if (running.aborted) return
        if (link !== undefined) failOver(link, error)
        this.#onFailure(error)
      }
      await pause(clock, channel.retryDelayMs(++this.#failures), running)
    }
  }

  /** Rejects with the error that ended the stream, unless that was the fault of one watch. */
  #watchOn(link: Link): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (error: unknown, keepsRunning = false): void => {
        if (this.#current?.call !== call) {
          this.#endOldCall(call)
          return
        }
        this.#current = undefined
        if (keepsRunning) this.#keepAsOldCall(call)
        else call.close()
        const culprit = this.#isTemporary(error) ? undefined : call.oversizedWatch
        if (error === undefined || culprit === undefined) {
          reject(error)
          return
        }
        this.#fail(culprit, error)
        for (const watch of [...this.#watches.keys()]) watch.interrupted()
        resolve()
      }
      const call = new WatchCall(link, {
        onEstablished: () => {
          this.#failures = 0
        },
        onCanceled: (watch, response) => {
          const error = this.#streamErrorOf(call, response)
          if (error === undefined) this.#cancel(watch, response)
          else end(error, response.created && this.#options.channel.needsLogin(error))
        },
        onEnd: end,
      })
      this.#current = { call, end }
      for (const watch of this.#watches.keys()) if (!watch.isSuspended) call.start(watch)
    })
  }

  /** Returns an error if the watch was canceled for a reason that a new stream may not have. */
  #streamErrorOf(call: WatchCall, response: WatchResponse): MetastoreError | undefined {
    // etcd 3.4 reports an expired token as a missing permission.
    if (response.created && mayBeDenial(response) && this.#options.channel.isStale(call.link)) {
      return new MetastoreError('invalid-auth-token')
    }
    const error = errorOfRejection(response.cancelReason)
    return error.code !== 'watch-canceled' && this.#isTemporary(error) ? error : undefined
  }

  #cancel(watch: RemoteWatch, response: WatchResponse): void {
    const cancelReason = this.#options.channel.explainText(response.cancelReason, watch.request)
    watch.receive({ ...response, cancelReason }, 0)
  }

  #onFailure(error: unknown): void {
    const isFinal = !this.#isTemporary(error)
    if (!isFinal && hasCode(error, 'login-failed')) {
      this.#loginFailed.abort(error)
      this.#loginFailed = new CancelSource()
    }
    for (const [watch, startMs] of [...this.#watches]) {
      if (isFinal || this.#options.channel.shouldGiveUp(error, startMs)) this.#fail(watch, error)
      else watch.interrupted()
    }
  }

  #fail(watch: RemoteWatch, error: unknown): void {
    const failure = this.#options.channel.explain(error, watch.request)
    watch.end(failure instanceof MetastoreError ? failure : new MetastoreError('server-failed'))
  }

  #isTemporary(error: unknown): boolean {
    const { channel, credentials } = this.#options
    return isTemporary(error, credentials) || channel.needsVoter(error)
  }
}
