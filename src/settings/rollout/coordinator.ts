import {
  type CancelSignal,
  CancelSource,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { liveOf } from '../fleet/fleet-members.js'
import { stateOf } from '../fleet/instance-report.js'
import { firstRecord, reconcile } from '../fleet/reconcile.js'
import { encodeRecord, type RolloutRecord } from '../fleet/rollout-record.js'
import type { PrefixSnapshot } from '../source/prefix-snapshot.js'
import type { FleetKeys, FleetReading } from './fleet-keys.js'
import { compareStored, type RecordView, type Versions } from './versions.js'

/** A step reads every report, so a larger fleet gets longer pauses, in which its reports add up. */
const pacing = { minMs: 20, msPerMember: 2 }
/** Kubernetes restarts a failing container at least every five minutes. */
const quietMs = 360_000

export interface CoordinatorOptions {
  readonly clock: Clock
  readonly keys: FleetKeys
  readonly versions: Pick<Versions<unknown>, 'viewOf'>
  /** That of this instance's report. */
  readonly name: string
  readonly prefixes: readonly string[]
  /** Returns undefined while this instance rejects the stored keys, or has not read them. */
  stored(): PrefixSnapshot | undefined
  /** The keys that this instance's program has, or before its start the cached ones. */
  running(): PrefixSnapshot | undefined
}

/** Writes what `reconcile` decides. A write needs an unchanged fleet, so two coordinators are harmless. */
export class Coordinator {
  readonly #options: CoordinatorOptions
  /** Ends the wait for the next step. */
  #news = new CancelSource()
  /** The names of the reports, and since when they have been these. */
  #roster = { names: '', sinceMs: 0 }

  constructor(options: CoordinatorOptions) {
    this.#options = options
  }

  /** Coordinates whenever this instance has the oldest report of its fleet, until `signal` aborts. */
  async serve(signal: CancelSignal): Promise<void> {
    const { keys, name } = this.#options
    const isOldest = ({ members }: FleetReading): boolean => liveOf(members)[0]?.name === name
    while (!signal.aborted) {
      if (await keys.elect(name, signal)) await this.coordinate(signal, isOldest)
    }
  }

  /** Takes a step after each change, until `signal` aborts or `continues` returns false. */
  async coordinate(
    signal: CancelSignal,
    continues: (reading: FleetReading) => boolean = () => true,
  ): Promise<void> {
    const { clock, keys } = this.#options
    while (!signal.aborted) {
      const news = this.#news
      const reading = await keys.readFleet(signal)
      const isInCharge = continues(reading)
      if (isInCharge && (await this.#step(reading, signal)) === 'unchanged') {
        await withLinkedSource(signal, async (waiting) => {
          const stop = (): void => waiting.abort(undefined)
          if (news.aborted) return
          news.addEventListener('abort', stop)
          await keys
            .untilFleetChanges(reading, waiting)
            .finally(() => news.removeEventListener('abort', stop))
        })
      }
      await pause(clock, pacing.minMs + pacing.msPerMember * reading.members.length, signal)
      if (!isInCharge) return
    }
  }

  /** Takes one step, for an instance that may be the last of its fleet to leave. */
  async finish(signal: CancelSignal): Promise<void> {
    const { keys, name } = this.#options
    while (!signal.aborted) {
      const reading = await keys.readFleet(signal)
      if (liveOf(reading.members).some((each) => each.name !== name)) return
      if ((await this.#step(reading, signal)) !== 'conflict') return
    }
  }

  /** The result of `stored` has changed. */
  wake(): void {
    this.#news.abort(undefined)
    this.#news = new CancelSource()
  }

  async #step(
    reading: FleetReading,
    signal: CancelSignal,
  ): Promise<'unchanged' | 'written' | 'conflict'> {
    const { keys, versions } = this.#options
    const view = await versions.viewOf(reading, signal)
    const next = this.#decide(reading, view)
    if (next === undefined || (view && encodeRecord(next) === encodeRecord(view.record))) {
      return 'unchanged'
    }
    return (await keys.write(reading, next, signal)) ? 'written' : 'conflict'
  }

  #decide(
    { revision, members }: FleetReading,
    view: RecordView<unknown> | undefined,
  ): RolloutRecord | undefined {
    const { prefixes, running } = this.#options
    const nextId = revision + 1
    const latest = this.#options.stored()
    // A later revision is news to this reading, or comes from before a restore.
    const stored = latest && latest.revision <= revision ? latest : undefined
    if (view) {
      const facts = { nextId, members, isQuiet: this.#isQuiet(members) }
      return reconcile(view.record, { ...facts, stored: stored && compareStored(stored, view) })
    }
    if (stored === undefined) return undefined
    // What already runs is stable. The cache of another cluster can name a later revision.
    const first = members.find((each) => each.running)?.running ?? stateOf(running() ?? stored)
    const state = { ...first, revision: Math.min(first.revision, stored.revision) }
    return firstRecord(prefixes, { id: nextId, state })
  }

  #isQuiet(members: FleetReading['members']): boolean {
    const nowMs = this.#options.clock.nowMs()
    const names = JSON.stringify(members.map(({ name }) => name))
    if (names !== this.#roster.names) this.#roster = { names, sinceMs: nowMs }
    return nowMs - this.#roster.sinceMs >= quietMs
  }
}
