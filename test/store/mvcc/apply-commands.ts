import type { ApplyOutcome, KeyValueState } from '../../../src/store/mvcc/index.js'
import type { Command } from '../../../src/wire/index.js'

/** Applies and commits each command as the next entry. Returns the last outcome. */
export async function applyAll(
  state: KeyValueState,
  ...commands: readonly Command[]
): Promise<ApplyOutcome | undefined> {
  let outcome: ApplyOutcome | undefined
  for (const command of commands) {
    outcome = await state.apply(state.appliedIndex + 1, 1, command)
    state.commit()
  }
  return outcome
}
