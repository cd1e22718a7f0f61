import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { AppliedEntry } from '../../../src/consensus/driver/index.js'
import type { ApplyOutcome } from '../../../src/store/mvcc/commands/outcome.js'
import { EntryApplier } from '../../../src/store/mvcc/entry-applier.js'
import type { AppliedLog, Judge } from './applied-log.js'
import { patch } from './patch.js'
import type { RuleChecker, Verdict } from './rule-checker.js'
import { assert } from './violation.js'

/**
 * Feeds the applied log in a run with rules. An entry waits for the first verdict on it, which the
 * model needs. All later verdicts must be the same: on other members, in replays and in restores,
 * except where an archive has a stand-in for an entry without effect.
 */
export class Verdicts {
  readonly #log: AppliedLog
  readonly #rules: RuleChecker
  readonly #waiting = new Map<number, { member: bigint; entry: AppliedEntry }[]>()
  readonly #first = new Map<number, string>()

  constructor(log: AppliedLog, rules: RuleChecker) {
    this.#log = log
    this.#rules = rules
  }

  /** Records that a member passed an entry to its state machine. */
  applied(member: bigint, entry: AppliedEntry): void {
    const { index, payload } = entry
    if (index <= this.#log.lastIndex) this.#log.applied(member, entry)
    else
      this.#waiting
        .getOrInsert(index, [])
        .push({ member, entry: { ...entry, payload: Buffer.from(payload) } })
  }

  /** Observes every store in the process, until the returned function is called. */
  watchAll(guard: (check: () => void) => void): () => void {
    const decided = (index: number, outcome: ApplyOutcome | undefined) =>
      guard(() => this.#decided(index, outcome))
    const release = (index: number) => guard(() => this.#release(index))
    return patch<EntryApplier['apply']>(EntryApplier.prototype, 'apply', (apply) => {
      return function (this: EntryApplier, index, term, command, isAwaited) {
        // Watches are canceled while it is applied, so the model must have it by then.
        if (command?.changeAuth) release(index)
        const outcome = apply.call(this, index, term, command, isAwaited)
        if (command?.header?.changedNothing) return outcome
        // The member handles a failure.
        if (outcome instanceof Promise)
          outcome.then(
            (late) => decided(index, late),
            () => {},
          )
        else decided(index, outcome)
        return outcome
      }
    })
  }

  #decided(index: number, outcome: ApplyOutcome | undefined): void {
    const error = outcome?.response instanceof MetastoreError ? outcome.response : undefined
    const verdict: Verdict = { rejection: error?.code, revision: outcome?.revision ?? 0 }
    // The message of a quota error has the bytes that the member counted.
    const text = `"${error?.message ?? 'accepted'}" at revision ${verdict.revision}`
    const first = this.#first.getOrInsert(index, text)
    assert(text === first, `entry ${index} was decided as ${first}, and then as ${text}`)
    this.#release(index, (command, before, free) =>
      this.#rules.judge(`entry ${index}`, command, { before, free }, verdict),
    )
  }

  #release(index: number, judge?: Judge): void {
    for (const { member, entry } of this.#waiting.get(index) ?? [])
      this.#log.applied(member, entry, judge)
    this.#waiting.delete(index)
  }
}
