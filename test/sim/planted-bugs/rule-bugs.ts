import { EntryApplier } from '../../../src/store/mvcc/entry-applier.js'
import { RuleTable } from '../../../src/store/mvcc/rules/rule-table.js'
import { patch } from '../check/patch.js'
import type { PlantedBug } from './planted-bug.js'

/** Makes apply accept an approval, whatever has changed since its revision. */
function trustStaleApprovals(): () => void {
  return patch<EntryApplier['apply']>(EntryApplier.prototype, 'apply', (apply) => {
    return function (this: EntryApplier, index, term, command, isAwaited) {
      if (!command?.header?.approval) return apply.call(this, index, term, command, isAwaited)
      const approval = { ...command.header.approval, revision: Number.MAX_SAFE_INTEGER }
      const header = { ...command.header, approval }
      return apply.call(this, index, term, { ...command, header }, isAwaited)
    }
  })
}

const skip = (method: 'grown' | 'compacted') => () =>
  patch<() => void>(RuleTable.prototype, method, () => () => {})

const scenario = { prefixRules: true }

export const staleApproval: PlantedBug = {
  name: 'stale schema approval',
  effect: 'two racing writes that are each valid leave a prefix invalid',
  members: 3,
  scenario,
  inject: trustStaleApprovals,
}

export const ruleBugs: readonly PlantedBug[] = [
  staleApproval,
  {
    name: 'quota growth not counted',
    effect: 'a prefix grows beyond its quota',
    members: 3,
    scenario,
    inject: skip('grown'),
  },
  {
    name: 'quota count survives a compaction',
    effect: 'writes that fit are rejected, except on a member that has restarted',
    members: 3,
    scenario,
    inject: skip('compacted'),
  },
]
