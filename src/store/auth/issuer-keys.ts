import type { KeyObject } from 'node:crypto'
import { abortable, type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { type Logger, RateLimitedLogger } from '../../base/logging/logger.js'
import {
  type Clock,
  type Stopwatch,
  startStopwatch,
  type Timer,
  withDeadline,
} from '../../base/time/clock.js'
import type { JwsHeader } from './jws.js'
import { type KeySet, parseKeySet, selectKey } from './key-set.js'

export interface IssuerKeysOptions {
  /** Returns the text of the key set. The message of its error is logged and reported. */
  readonly read: (signal: CancelSignal) => Promise<string>
  /** A file is cheap to read, so logins check it for removed keys, too. */
  readonly isFile: boolean
  readonly clock: Clock
  readonly logger: Logger
}

/** Why the last load failed. */
interface KeysFailure {
  readonly reason: string
  /** How much longer the previous keys are used. 0 if there are none. */
  readonly leftMs: number
}

const refreshMs = 5 * 60_000
/** Also the least time between the fetches that logins cause. */
const retryMs = 30_000
const rereadMs = 1000
const timeoutMs = 5000
/** Bounds how long a key that the issuer has withdrawn stays valid for a member that is cut off. */
const maxAgeMs = 24 * 3_600_000

/** Keeps one issuer's public keys current, in memory only. */
export class IssuerKeys {
  readonly #options: IssuerKeysOptions
  readonly #warnings: RateLimitedLogger
  readonly #closing = new CancelSource()
  #loaded: { readonly text: string; readonly set: KeySet; readonly age: Stopwatch } | undefined
  #failure: string | undefined
  #attemptMs = Number.NEGATIVE_INFINITY
  #loading: Promise<void> | undefined
  /** Outlives its deadline if a file system hangs, and must not take another thread each time. */
  #reading: Promise<string> | undefined
  #timer: Timer | undefined

  constructor(options: IssuerKeysOptions) {
    this.#options = options
    this.#warnings = new RateLimitedLogger(options.logger, options.clock)
  }

  /** Whether there is a key set, even an empty one, that is recent enough. */
  get isAvailable(): boolean {
    return this.#leftMs > 0
  }

  get failure(): KeysFailure | undefined {
    return this.#failure === undefined ? undefined : { reason: this.#failure, leftMs: this.#leftMs }
  }

  keyFor(header: JwsHeader): KeyObject | undefined {
    return this.#loaded && this.isAvailable ? selectKey(this.#loaded.set, header) : undefined
  }

  /**
   * Loads the keys again if that may matter for this token. Anonymous callers get here, so failed
   * attempts count toward the rate limit, too. Never rejects.
   */
  async prepareFor(header: JwsHeader): Promise<void> {
    const { isFile, clock } = this.#options
    if (!isFile && this.keyFor(header) !== undefined) return
    const isDue = clock.nowMs() - this.#attemptMs >= (isFile ? rereadMs : retryMs)
    await (isDue ? this.load() : this.#loading)
  }

  /** Loads the keys now, and then periodically. Never rejects: see {@link failure}. */
  load(): Promise<void> {
    this.#loading ??= this.#load().finally(() => {
      this.#loading = undefined
    })
    return this.#loading
  }

  /** Idempotent. */
  close(): void {
    this.#closing.abort(new MetastoreError('server-stopped'))
    this.#timer?.cancel()
  }

  get #leftMs(): number {
    return this.#loaded ? Math.max(0, maxAgeMs - this.#loaded.age.atMostMs()) : 0
  }

  async #load(): Promise<void> {
    const { clock } = this.#options
    if (this.#closing.aborted) return
    this.#timer?.cancel()
    this.#attemptMs = clock.nowMs()
    try {
      this.#accept(await this.#read())
    } catch (error) {
      this.#failure = messageOf(error)
    }
    if (this.#closing.aborted) return
    const reason = this.#failure
    if (reason !== undefined) this.#warnings.warn('failed to load login keys', { reason })
    this.#timer = clock.schedule(reason === undefined ? refreshMs : retryMs, () => void this.load())
  }

  #read(): Promise<string> {
    const { clock, read } = this.#options
    const timeoutError = () => new Error(`timed out after ${timeoutMs / 1000} s`)
    return withDeadline({ clock, timeoutMs, timeoutError, signal: this.#closing }, (signal) => {
      this.#reading ??= read(signal).finally(() => {
        this.#reading = undefined
      })
      return abortable(this.#reading, signal)
    })
  }

  #accept(text: string): void {
    const { clock, logger } = this.#options
    const previous = this.#loaded
    const set = text === previous?.text ? previous.set : parseKeySet(text)
    if (set !== previous?.set || this.#failure !== undefined) {
      logger.info('loaded login keys', { keys: set.keys.length, ignored: set.ignored })
    }
    this.#loaded = { text, set, age: startStopwatch(clock) }
    this.#failure = undefined
  }
}
