import {
  type CancelSignal,
  CancelSource,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode, messageOf } from '../../base/errors/errors.js'
import { Retries } from '../../client/concurrency/index.js'
import { isOutage } from '../../client/live/reloads.js'
import type { PrefixSnapshot } from '../source/prefix-snapshot.js'
import { QuietPeriod } from '../source/quiet-period.js'
import { Coordinator } from './coordinator.js'
import type { Knowledge } from './first-values.js'
import { FleetKeys, type FleetOptions } from './fleet-keys.js'
import { Versions, type VersionsOptions } from './versions.js'

const backoff = { firstMs: 100, maxMs: 5000 }
const finishMs = 2000

export interface FleetLinkOptions<Values>
  extends FleetOptions,
    Omit<VersionsOptions<Values>, 'keys'> {
  /** That of this instance's report. */
  readonly name: string
  running(): PrefixSnapshot | undefined
  onKnowledge(knowledge: Knowledge<Values>): void
  /** This instance cannot coordinate, and waiting will not help. */
  onDenied(): void
  onWarning(message: string): void
}

/** An instance's background work: it follows the record, and coordinates when that is its job. */
export class FleetLink<Values> {
  readonly #options: FleetLinkOptions<Values>
  readonly #keys: FleetKeys
  readonly #versions: Versions<Values>
  readonly #coordinator: Coordinator
  readonly #quiet: QuietPeriod
  readonly #closed = new CancelSource()
  #latest: PrefixSnapshot | undefined
  /** The last of those that outlasted the quiet period. */
  #stored: PrefixSnapshot | undefined
  #isOpen = false
  #lastWarning: string | undefined

  constructor(options: FleetLinkOptions<Values>) {
    const keys = new FleetKeys(options)
    const versions = new Versions({ ...options, keys })
    this.#options = options
    this.#keys = keys
    this.#versions = versions
    this.#coordinator = new Coordinator({ ...options, keys, versions, stored: () => this.#stored })
    this.#quiet = new QuietPeriod(options.clock, () => {
      this.#stored = this.#latest
      this.#coordinator.wake()
    })
  }

  /** Takes each state of the cluster's keys, or undefined for one that is rejected. The first call opens. */
  setStored(snapshot: PrefixSnapshot | undefined): void {
    if (this.#closed.aborted) return
    this.#latest = snapshot
    if (this.#isOpen) {
      this.#quiet.touch()
      return
    }
    this.#isOpen = true
    this.#stored = snapshot
    void this.#persist(
      (signal) => this.#follow(signal),
      this.#closed,
      () => this.#options.onKnowledge({ kind: 'unreadable' }),
    )
    void this.#persist((signal) => this.#coordinator.serve(signal), this.#closed)
  }

  /** Coordinates out of turn, because the oldest report may be that of a process that was killed. */
  assist(until: CancelSignal): void {
    const { onDenied } = this.#options
    void this.#persist((signal) => this.#coordinator.coordinate(signal), until, onDenied)
  }

  /** Returns the stable keys, if they can be read. */
  async readStable(): Promise<PrefixSnapshot | undefined> {
    try {
      const { record, revision } = await this.#keys.readRecord(this.#closed)
      return record && (await this.#keys.readState(record.stable.state, revision, this.#closed))
    } catch {
      // The caller goes on to report why the stored keys are rejected.
      return undefined
    }
  }

  /** Records the outcome of this instance's run if no other is left to do so. Waits at most 2 s. */
  finish(): Promise<void> {
    return withLinkedSource(undefined, async (source) => {
      const timer = this.#options.clock.schedule(finishMs, () => source.abort(undefined))
      // After a failure, the next instance to start takes over.
      if (this.#isOpen) await this.#coordinator.finish(source).catch(() => {})
      timer.cancel()
    })
  }

  close(): void {
    this.#closed.abort(undefined)
    this.#quiet.cancel()
  }

  async #follow(signal: CancelSignal): Promise<void> {
    while (!signal.aborted) {
      const reading = await this.#keys.readRecord(signal)
      const view = await this.#versions.viewOf(reading, signal)
      if (signal.aborted) return
      this.#options.onKnowledge(view ? { kind: 'read', view } : { kind: 'absent' })
      await this.#keys.untilRecordChanges(reading, signal)
    }
  }

  /** Repeats `work` after each error until `signal` aborts. */
  async #persist(
    work: (signal: CancelSignal) => Promise<void>,
    signal: CancelSignal,
    onDenied?: () => void,
  ): Promise<void> {
    const { clock, under, onWarning } = this.#options
    const retries = new Retries({ clock }, signal, { backoff, resetAfterMs: backoff.maxMs })
    while (!signal.aborted) {
      try {
        await work(signal)
      } catch (error) {
        if (signal.aborted || hasCode(error, 'client-closed')) return
        if (!isOutage(error)) {
          // Reads, writes and watches are denied in different words, which would each be a warning.
          const problem = hasCode(error, 'permission-denied')
            ? `permission denied; this needs read and write access to ${quote(under)}`
            : messageOf(error)
          const warning = `cannot take part in rollouts, retrying: ${problem}`
          if (warning !== this.#lastWarning) onWarning(warning)
          this.#lastWarning = warning
          onDenied?.()
        }
        await retries.pause()
      }
    }
  }
}
