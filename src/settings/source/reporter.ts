import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { CancelSource } from '../../base/async/cancel-signal.js'
import { quote } from '../../base/encoding/quoting.js'
import { configurationError, hasCode, messageOf } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { awaitCleanup, defaultTtlSeconds, Retries } from '../../client/concurrency/index.js'
import { type ClientConnection, ClientContext } from '../../client/context.js'
import { Registration } from '../../client/coordination/registration.js'
import { textValues, UnreadableValueError } from '../../client/values.js'
import { ExpansionError } from '../../transfer/keys/index.js'
import { folderOf } from '../../transfer/keys/prefix-rule.js'
import { encodeReport, type InstanceReport } from '../fleet/instance-report.js'
import type { MemberStatus } from '../fleet/member-status.js'
import type { PrefixSnapshot } from './prefix-snapshot.js'
import { type Objection, ReportTracker } from './report-tracker.js'

/** A denied attempt can cost the cluster a lease. The reload after an outage cuts the wait short. */
const backoff = { firstMs: 1000, maxMs: 30_000 }
/** How often to look whether the registration has lost its key. It takes no request. */
const recheckMs = 5000
/** How long a last report outlasts its instance. It is less than the default timeout of a wait. */
const exitedTtlSeconds = 30

export interface Identity {
  readonly host: string
  readonly pid: number
  /** Random. Containers can share a host name and a process ID, and one process can have several reports. */
  readonly nonce: string
}

export function newIdentity(): Identity {
  return { host: hostname(), pid: process.pid, nonce: randomBytes(4).toString('hex') }
}

/**
 * What becomes of a report when its instance stops. With `announce`, watchers see a last report before
 * it is deleted. With `linger`, that one stays for a while. With `vanish`, there is none. With `expire`,
 * the report stays as if the process had been killed, which gives a supervisor time to replace it.
 */
export type Departure = 'announce' | 'linger' | 'vanish' | 'expire'

export interface ReporterOptions {
  /** Defaults to {@link newIdentity}. */
  readonly identity?: Identity | undefined
  readonly connection: ClientConnection
  /** The stored prefix of the report's key. `instances` means `instances/`. */
  readonly under: string
  /** The stored prefixes that the instance watches. */
  readonly prefixes: readonly string[]
  /** Each prefix stands for just that key. */
  readonly exact?: boolean | undefined
  /** The option's name, for errors. */
  readonly optionName: string
  /** Called once for each series of failed writes. */
  onWarning(message: string): void
}

/** For an error that quotes no value. `stored` turns the key that it names into the stored one. */
export function objectionOf(
  error: unknown,
  stored: (key: string) => Buffer = (key) => Buffer.from(key),
): Objection {
  const namesKey = error instanceof ExpansionError || error instanceof UnreadableValueError
  return namesKey ? { key: stored(error.key), reason: error.reason } : { reason: messageOf(error) }
}

/**
 * Keeps an {@link ReportTracker} in a leased key, which it writes in the background from the first
 * verdict on. Only the constructor throws.
 */
export class Reporter {
  /** The report's key, without its folder. */
  readonly name: string
  readonly #options: ReporterOptions
  readonly #clock: Clock
  readonly #key: string
  readonly #identity: InstanceReport
  readonly #state = new ReportTracker()
  readonly #closed = new CancelSource()
  /** Ends the writer's current wait. */
  #news = new CancelSource()
  /** Until then, a write would only keep a process alive that has started from its cache. */
  #hasResponse = false
  #hasVerdict = false
  #rollout: Pick<InstanceReport, 'member' | 'exited'> = {}
  #registration: Registration<string> | undefined
  #writing: Promise<void> | undefined
  readonly #onFlushed: (() => void)[] = []
  #closing: Promise<void> | undefined

  /** @throws MetastoreError `configuration-invalid` if the report would be among the watched keys */
  constructor(options: ReporterOptions) {
    const { prefixes, exact, optionName } = options
    const under = folderOf(options.under)
    const clash = prefixes.find(
      (prefix) => prefix.startsWith(under) || (!exact && under.startsWith(prefix)),
    )
    if (clash !== undefined) {
      throw configurationError(
        `${optionName}: ${quote(under)} overlaps the watched ${exact ? 'key' : 'prefix'} ${quote(clash)}; keep reports and settings under separate prefixes`,
      )
    }
    const { host, pid, nonce } = options.identity ?? newIdentity()
    this.#options = options
    this.#clock = options.connection.clock
    // A fleet ignores a name that is too long for its record.
    this.name = `${host.slice(0, 200)}-${pid}-${nonce}`
    this.#key = under + this.name
    this.#identity = { host, pid, prefixes, exact }
  }

  /** Takes each snapshot from the cluster, before any verdict on it. */
  read(snapshot: PrefixSnapshot): void {
    this.#state.read(snapshot)
    this.responded()
  }

  /** The cluster has responded, if only with an error. */
  responded(): void {
    this.#hasResponse = true
    this.#wake()
  }

  /** The snapshot is valid, which clears a rejection, but not a failure of the same contents. */
  accept(snapshot: PrefixSnapshot): void {
    this.#state.accept(snapshot)
    this.#publish()
  }

  /** The service now uses this accepted snapshot. */
  run(snapshot: PrefixSnapshot): void {
    this.#state.run(snapshot)
    this.#publish()
  }

  /** The service uses no snapshot until the next {@link run}. */
  stop(): void {
    this.#state.stop()
    this.#publish()
  }

  reject(snapshot: PrefixSnapshot, objection: Objection): void {
    this.#state.reject(snapshot, objection)
    this.#publish()
  }

  /** The service could not apply this accepted snapshot. See {@link ReportTracker.fail}. */
  fail(snapshot: PrefixSnapshot, objection: Objection, cached?: PrefixSnapshot): void {
    if (this.#closed.aborted) return
    this.#state.fail(snapshot, objection, cached)
    this.#publish()
  }

  /** Sets what the instance tells its fleet. An idle process, which is about to exit, counts as gone. */
  setMember(member: MemberStatus, isIdle: boolean): void {
    this.#rollout = { member, exited: isIdle }
    this.#publish()
  }

  /** Resolves once the report is up to date, or an attempt to write it has failed. */
  flushed(): Promise<void> {
    if (this.#writing === undefined || this.#closed.aborted) return Promise.resolve()
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#onFlushed.push(resolve)
    this.#wake()
    return promise
  }

  /**
   * Deletes the report, or after 2 s leaves that to the lease. The report of a failure always lingers.
   * Idempotent.
   */
  close(departure: Departure = 'announce'): Promise<void> {
    this.#closed.abort(undefined)
    this.#wake()
    const deleted = async (): Promise<void> => {
      const how = this.#state.hasFailed ? 'linger' : departure
      if (how !== 'vanish' && this.#writing) await awaitCleanup(this.#clock, this.#writeLast(how))
      // Closing cancels an update. A registration that was still opening exists only afterward.
      await Promise.all([this.#registration?.close(), this.#writing])
      await this.#registration?.close()
    }
    this.#closing ??= awaitCleanup(this.#clock, deleted())
    return this.#closing
  }

  /** A lingering report moves to a lease that nobody renews, with no gap in which a wait could pass. */
  async #writeLast(how: Exclude<Departure, 'vanish'>): Promise<void> {
    const { connection, under, onWarning } = this.#options
    const rejected = this.#state.hasFailed ? this.#state.summary.rejected : undefined
    try {
      const report = { ...this.#identity, ...this.#rollout, rejected, exited: how !== 'expire' }
      const put = { key: Buffer.from(this.#key), value: Buffer.from(encodeReport(report)) }
      await this.#writing
      if (how !== 'announce') {
        const ttl = how === 'linger' ? exitedTtlSeconds : defaultTtlSeconds
        const { id: lease } = await connection.calls.leaseGrant({ ttl })
        await connection.calls.put({ ...put, lease })
      } else if (this.#registration?.registered) {
        await connection.calls.put({ ...put, ignoreLease: true })
      }
    } catch (error) {
      if (rejected === undefined || hasCode(error, 'client-closed', 'server-stopped')) return
      onWarning(`cannot leave the rejection under ${quote(under)}: ${messageOf(error)}`)
    }
  }

  #publish(): void {
    this.#hasVerdict = true
    this.#wake()
  }

  #wake(): void {
    if (this.#hasResponse && this.#hasVerdict)
      this.#writing ??= this.#keepWriting().finally(() => callAll(this.#onFlushed.splice(0)))
    this.#news.abort(undefined)
  }

  async #keepWriting(): Promise<void> {
    let written: string | undefined
    const retries = new Retries({ clock: this.#clock }, this.#closed, { backoff })
    // Verdicts that are given together make one write.
    await Promise.resolve()
    while (!this.#closed.aborted) {
      const news = new CancelSource()
      this.#news = news
      const waiting = this.#onFlushed.splice(0)
      try {
        const text = encodeReport({ ...this.#identity, ...this.#state.summary, ...this.#rollout })
        if (text !== written || this.#registration?.registered === false) await this.#write(text)
        written = text
        retries.reset()
      } catch (error) {
        if (this.#closed.aborted || hasCode(error, 'client-closed')) return
        // The write may have been applied.
        written = undefined
        // An embedded server that stops is no failure.
        if (retries.count === 0 && !hasCode(error, 'server-stopped')) {
          this.#options.onWarning(
            `cannot write the report under ${quote(this.#options.under)}, retrying: ${messageOf(error)}`,
          )
        }
      } finally {
        callAll(waiting)
      }
      if (written === undefined) await retries.pause(news)
      else await pause(this.#clock, recheckMs, news)
    }
  }

  async #write(text: string): Promise<void> {
    if (this.#registration !== undefined) return this.#registration.update(text)
    const context = new ClientContext(this.#options.connection, textValues)
    this.#registration = await Registration.open(context, this.#key, text, { signal: this.#closed })
  }
}

function callAll(callbacks: readonly (() => void)[]): void {
  for (const callback of callbacks) callback()
}
