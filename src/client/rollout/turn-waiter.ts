import { type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import type { PrefixSnapshot } from '../config/prefix-snapshot.js'
import type { Rollout, Turn } from './rollout.js'
import type { Verdict } from './state/rollout-record.js'

export interface WaiterOptions<Values> {
  readonly rollout: Rollout
  readonly report: (message: string) => void
  sourceOf(values: Values): PrefixSnapshot
  /** The instance rejects the snapshot, and compares it with `good` to find the cause. */
  onRejected(snapshot: PrefixSnapshot, reason: string, good: PrefixSnapshot | undefined): void
  onLifted(): void
  /** Receives the reason why the fleet rejects a wanted change, and undefined if it does not. */
  onVerdict?(snapshot: PrefixSnapshot, reason: string | undefined): void
}

export interface Wait<Values> {
  wanted(): Values
  running(): Values
  /** While the change is rejected, the instance is not in the queue. */
  onRejected(isRejected: boolean): void
  onAdmitted(change: Values, turn: Turn): void
}

/** Waits for a turn at whichever change is wanted by then, and says when a rejection holds that back. */
export class TurnWaiter<Values> {
  readonly #options: WaiterOptions<Values>
  /** Set while a rejection keeps the instance out of the queue. */
  #held: { readonly change: Values; readonly wake: () => void } | undefined

  constructor(options: WaiterOptions<Values>) {
    this.#options = options
  }

  async wait(
    { wanted, running, onRejected, onAdmitted }: Wait<Values>,
    signal: CancelSignal,
  ): Promise<void> {
    const { rollout, sourceOf } = this.#options
    const asked = new WeakMap<PrefixSnapshot, Values>()
    const ask = (): PrefixSnapshot => {
      asked.set(sourceOf(wanted()), wanted())
      return sourceOf(wanted())
    }
    while (!signal.aborted) {
      const waiting = new CancelSource()
      const wake = (): void => waiting.abort(undefined)
      const onVerdict = (verdict: Verdict | undefined): void => {
        onRejected(verdict !== undefined)
        this.#tell(wanted(), verdict, running())
        this.#held = verdict && { change: wanted(), wake }
      }
      signal.addEventListener('abort', wake)
      const request = { wanted: ask, running: sourceOf(running()), onVerdict }
      const admission = await rollout.take(request, waiting)
      signal.removeEventListener('abort', wake)
      if (this.#held?.wake === wake) this.#held = undefined
      if (admission === undefined) continue
      const { change, turn } = admission
      if (!signal.aborted) return onAdmitted(asked.get(change) as Values, turn)
      rollout.note(change, { type: 'withdrawn', id: turn.attempt.id })
      turn.end()
    }
  }

  reconsider(wanted: Values): void {
    if (this.#held?.change !== wanted) this.#held?.wake()
  }

  #tell(change: Values, verdict: Verdict | undefined, running: Values): void {
    const { sourceOf, report, onRejected, onLifted, onVerdict } = this.#options
    onVerdict?.(sourceOf(change), verdict?.reason)
    if (verdict === undefined) onLifted()
    if (verdict === undefined || this.#held?.change === change) return
    report(`keeping the current environment: the change is rejected (${verdict.reason})`)
    // The instances of those attempts are gone, and have left no report of it.
    if (verdict.kind === 'unfinished') {
      onRejected(sourceOf(change), verdict.reason, sourceOf(running))
    }
  }
}
