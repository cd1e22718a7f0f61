// Says why a wait or a check has failed, and why a change was not undone.

import { quote } from '../../../base/encoding/quoting.js'
import { messageOf } from '../../../base/errors/errors.js'
import {
  type Fate,
  type Instance,
  type InstanceSurvey,
  type NotUndone,
  type Replacement,
  summarizeRollout,
  type WaitFailure,
} from '../../../settings/index.js'
import { counted } from '../../output/printing.js'
import { listOf, namesOf } from './instances-output.js'

/** @param prefix that of the reports */
export function describeFailure(
  failure: WaitFailure,
  { instances }: InstanceSurvey,
  prefix: string,
): string {
  const share = (some: readonly Instance[]): string =>
    `${some.length} of ${counted(instances.length, 'instance')}: ${namesOf(some)}`
  switch (failure.kind) {
    case 'halted':
      return `the rollout has failed: ${summarizeRollout(failure.fleet).text}`
    case 'rejecting':
      return `the settings are rejected by ${share(failure.instances)}`
    case 'unknown':
      return `cannot check ${share(failure.instances)}`
    case 'unstable':
      return `timed out before the change was stable: ${summarizeRollout(failure.fleet).text}`
    case 'missing':
      return `timed out waiting for a replacement of ${namesOf(failure.instances)}, which vanished; check whether the change killed it`
    case 'behind':
      return `timed out waiting for ${share(failure.instances)}`
    case 'too-few':
      return failure.count === 0
        ? 'timed out waiting for an instance'
        : `timed out with ${failure.count} of ${failure.expected} expected instances current`
    case 'nothing-to-check':
      return `nothing to check: ${quote(prefix)} has no reports and no rollout state; check the prefix`
    case 'unfollowed': {
      const followed = [...new Set(instances.flatMap(({ report }) => report.prefixes))]
      return `no instance follows ${quote(failure.change.prefix)}: those under ${quote(prefix)} follow ${listOf(followed.map(quote))}; check both prefixes`
    }
    default:
      return describeFate(failure)
  }
}

function describeFate(fate: Fate): string {
  const { revision, prefix } = fate.change
  if (fate.kind === 'unchecked') {
    return `cannot check that revision ${revision} still holds, because it is compacted or ${quote(prefix)} may not be read; deploy it again`
  }
  const keys = listOf(fate.keys.map(quote))
  switch (fate.kind) {
    case 'changed':
      return `${keys} changed during the wait, before the awaited values were stable; find out why before you deploy again`
    case 'undone':
      return `revision ${revision} was undone during the wait, for ${keys}; find out why before you deploy it again`
    case 'replaced':
      return `a later change has replaced revision ${revision} before it was stable, for ${keys}`
  }
}

export function describeLaterChange({ change, keys }: Replacement): string {
  return `revision ${change.revision} became stable, but a later change has replaced it for ${listOf(keys.map(quote))}`
}

export function describeNotUndone(problem: NotUndone): string {
  switch (problem.kind) {
    case 'lost':
      return 'not undone: instances that crash or are killed do not prove that the change is at fault'
    case 'inconclusive':
      return 'not undone: the instance that failed was not seen to work with the stable values'
    case 'wrote-nothing':
      return 'not undone: an import undoes only what it wrote'
    case 'uncertain':
      return 'not undone: it is uncertain which change is bad'
    case 'no-single-undo':
      return 'not undone: no single undo is available'
    case 'other-change':
      return `not undone: the bad change is revision ${problem.revision}, not this one`
    case 'conflict':
      return `not undone: a key of revision ${problem.revision} has been written since`
    case 'write-failed':
      return `revision ${problem.revision} is not undone: ${messageOf(problem.error)}`
    case 'outcome-unknown':
      return `revision ${problem.revision} may or may not be undone: ${messageOf(problem.error)}`
  }
}

export function describeFullQuota(prefix: string): string {
  return `the quota of ${quote(prefix)} leaves no room for reports and rollout state; root can raise it (metastore quota set PREFIX --bytes SIZE)`
}
