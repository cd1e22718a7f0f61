// Connects the rollout code to an instance's settings, cache and report, for `run` and `client.config`.

import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { LivePrefixes } from '../config/live-prefixes.js'
import type { PrefixSnapshot } from '../config/prefix-snapshot.js'
import { loneFleetCheck } from './lone-fleet.js'
import { patienceOf, type ReadinessOptions } from './readiness.js'
import type { Reporter } from './reporter.js'
import { Rolling, type RollingOptions } from './rolling.js'
import { Rollout, type RolloutOptions } from './rollout.js'
import type { Candidate } from './state/rollout-record.js'

type Wired = 'rollout' | 'patienceMs' | 'keep' | 'onHealth' | 'onRejected' | 'onLifted'

export interface MembershipOptions<Values>
  extends Omit<RollingOptions<Values>, Wired>,
    Omit<RolloutOptions, 'newest'>,
    Pick<ReadinessOptions<Values>, 'timeoutMs' | 'minReadyMs'> {
  readonly reporter: Reporter | undefined
  /** Returns undefined during the first load. */
  live(): LivePrefixes | undefined
}

/** One instance's place in its fleet, from a start until it leaves. */
export class Membership<Values extends object> {
  readonly rolling: Rolling<Values>
  /** See {@link loneFleetCheck}. */
  readonly checkFleets: () => void
  readonly #rollout: Rollout
  readonly #sourceOf: (values: Values) => PrefixSnapshot

  constructor(options: MembershipOptions<Values>) {
    const { calls, under, prefixes, reporter, live, onVerdict, onWarning } = options
    this.#sourceOf = options.sourceOf
    this.#rollout = new Rollout({ ...options, newest: (each) => live()?.newest(each) ?? each })
    this.rolling = new Rolling({
      ...options,
      rollout: this.#rollout,
      patienceMs: patienceOf(options),
      keep: (snapshot, earlier) => live()?.keepBoth(snapshot, earlier),
      onHealth: (healthy) => (healthy ? reporter?.run(healthy) : reporter?.stop()),
      onRejected: (snapshot, reason, good) => {
        reporter?.fail(snapshot, { reason }, good)
        onVerdict?.(snapshot, reason)
      },
      onLifted: () => reporter?.retry(),
    })
    this.checkFleets = loneFleetCheck(calls, under, prefixes, onWarning)
  }

  /** What has worked in the fleet, for a start whose stored keys are unusable. */
  async standIns(signal: CancelSignal): Promise<readonly PrefixSnapshot[]> {
    return (await this.#rollout.fallbacks(undefined, [], signal)).snapshots
  }

  /** Tells the fleet what `Rolling.ifCrashed` returned in an earlier process. Call it before the start. */
  passOn(snapshot: PrefixSnapshot, { verdict, stranded: host }: Candidate): void {
    this.#rollout.note(
      snapshot,
      verdict ? { type: 'failed', verdict, isBelated: true } : { type: 'stranded', host },
    )
  }

  /** Whether these are the stored values, as opposed to a stand-in for them. */
  isStored(live: LivePrefixes, offered: Values): boolean {
    return !this.#sourceOf(offered).fromCache && live.error === undefined
  }

  /** Chooses the first values. `offered` are those of the last accepted snapshot. */
  start(live: LivePrefixes, offered: Values, signal: CancelSignal): Promise<Values> {
    return this.rolling.start(offered, this.isStored(live, offered), live.kept, signal)
  }

  /** Waits up to 2 s for the fleet to be told. */
  close(): Promise<void> {
    this.rolling.end()
    return this.#rollout.close()
  }
}
