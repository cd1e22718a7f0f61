// Decides what a process starts with, unless it is admitted to a trial first. It is pure.

import { quote, shellWord } from '../../base/encoding/quoting.js'
import { advise } from '../../domain/remedies/advise.js'
import { isRunning } from '../fleet/rollout-record.js'
import { lastPutOf } from '../source/change-revision.js'
import { hasSameContents } from '../source/prefix-snapshot.js'
import { type Choice, choiceOf, compareStored, type RecordView } from './versions.js'

/** What an instance knows of its fleet's record. */
export type Knowledge<Values> =
  | { readonly kind: 'unread' | 'unreadable' | 'absent' }
  | { readonly kind: 'read'; readonly view: RecordView<Values> }

export interface Start<Values> {
  readonly knowledge: Knowledge<Values>
  /** The stored values, or what stands in for them if they are rejected or out of reach. */
  readonly offered: Choice<Values>
  readonly isStored: boolean
  readonly cached: Choice<Values> | undefined
  /** Whether the start has waited long enough for the record and an admission. */
  readonly isOverdue: boolean
  /** The prefix of the reports. */
  readonly under: string
}

export type StartDecision<Values> =
  | { readonly kind: 'wait'; readonly warning?: string }
  | { readonly kind: 'start'; readonly choice: Choice<Values> }
  | { readonly kind: 'fail'; readonly problem: string }

const wait = { kind: 'wait' } as const

export function decideStart<Values>(start: Start<Values>): StartDecision<Values> {
  const { knowledge, offered, cached, isOverdue } = start
  switch (knowledge.kind) {
    case 'unread':
      return isOverdue && cached ? { kind: 'start', choice: cached } : wait
    case 'unreadable':
      if (cached) return { kind: 'start', choice: cached }
      return {
        kind: 'wait',
        warning: `waiting to start until the rollout state under ${quote(start.under)} can be read, because the stored values may be halted`,
      }
    case 'absent':
      // The first record comes first, so that no later start can take a further change for the first.
      return isOverdue || !start.isStored ? { kind: 'start', choice: offered } : wait
    case 'read':
      return !isOverdue && mayBeAdmitted(knowledge.view, start)
        ? wait
        : stableOf(knowledge.view, start)
  }
}

function mayBeAdmitted<Values>(view: RecordView<Values>, start: Start<Values>): boolean {
  const { trial } = view.record
  if (start.isStored && compareStored(start.offered.snapshot, view).sameAs.length === 0) return true
  // If every process crashes, only those that wait here keep the record up to date.
  return isRunning(trial) || trial?.stage.name === 'checking'
}

function stableOf<Values>(view: RecordView<Values>, start: Start<Values>): StartDecision<Values> {
  const { cached } = start
  const tried = view.trial?.snapshot
  // A process that does not roll may have created the cache during the trial.
  const isUntried = cached && tried && hasSameContents(cached.snapshot, tried)
  const choice = choiceOf(view.stable) ?? (isUntried ? undefined : cached)
  if (choice !== undefined) return { kind: 'start', choice }
  const subject = `the stable values, of revision ${lastPutOf(view.record.stable.state)},`
  if (view.stable.kind === 'lost') {
    return withoutStable(`${subject} are compacted and not cached`, view, start)
  }
  if (isRunning(view.record.trial)) return wait
  const remedy = advise('promote-stored-values', { reports: shellWord(start.under) })
  const problem = `${subject} are not valid for this version of the service, and no trial of the stored values is running; ${remedy}`
  return { kind: 'fail', problem }
}

/**
 * Only an admission can supply values. A process does not wait for a trial that has stopped,
 * because a paused one repeats only once every instance is ready.
 */
function withoutStable<Values>(
  cause: string,
  view: RecordView<Values>,
  start: Start<Values>,
): StartDecision<Values> {
  const { trial } = view.record
  if (trial === undefined || mayBeAdmitted(view, start)) {
    const warning = `${cause}; waiting to start until a trial admits this instance, or succeeds`
    return { kind: 'wait', warning }
  }
  const remedy = advise('replace-or-retry-trial', { reports: shellWord(start.under) })
  const problem = `${cause}, and the trial of the stored values is ${trial.stage.name}; ${remedy}`
  return { kind: 'fail', problem }
}
