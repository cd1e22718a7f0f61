// Describes a fleet's rollout for `metastore instances` and the web UI. Also runs in the browser.

import { type Fleet, reportFolderOf, type Standing } from './fleets.js'
import { type HaltCause, maxRepeats, type Stage, type Trial } from './rollout-record.js'

/** Its prefixes and its `reason` are untrusted. */
export interface RolloutSummary {
  /** The prefix of the reports. */
  readonly folder: string
  readonly prefixes: readonly string[]
  readonly standing: Standing
  /** The revision at which the stable values were read. */
  readonly stable: number
  readonly trial?: TrialSummary | undefined
  /** Says all of it but the prefixes and the reason, in one line that holds no untrusted text. */
  readonly text: string
}

export interface TrialSummary {
  readonly revision: number
  readonly stage: Stage['name']
  /** What remains of the bake time, once the first instance is ready, and again once all are. */
  readonly leftMs?: number | undefined
  /** How many inconclusive trials of these values came before. */
  readonly repeats: number
  /** Why an instance has failed. */
  readonly reason?: string | undefined
  readonly cause?: HaltCause | undefined
}

const haltTexts: Record<HaltCause, string> = {
  failed: 'an instance failed with it, and works with the stable values',
  lost: 'instances vanished while trying it',
  inconclusive: 'an instance failed with it, but the change may not be the cause',
}

export function summarizeRollout({ key, record, standing, members }: Fleet): RolloutSummary {
  const stable = record.stable.state.revision
  const left = members.flatMap(({ report }) => report.member?.bakeLeftMs ?? [])
  const trial = record.trial && summarizeTrial(record.trial, left)
  const parts = [
    `stable at revision ${stable}`,
    trial && `trial of revision ${trial.revision} ${describeStage(trial)}`,
    standing === 'pending' && 'the settings have changed since',
    standing === 'idle' && 'no instance keeps this up to date',
  ]
  const text = parts.filter(Boolean).join('; ')
  return { folder: reportFolderOf(key), prefixes: record.prefixes, standing, stable, trial, text }
}

function summarizeTrial(
  { version, stage, repeats, lastBake }: Trial,
  left: readonly number[],
): TrialSummary {
  // The first bake ends with any instance, and the last one needs all.
  const pick = stage.name === 'baking' ? Math.min : lastBake === undefined ? undefined : Math.max
  return {
    revision: version.state.revision,
    stage: stage.name,
    leftMs: left.length > 0 ? pick?.(...left) : undefined,
    repeats,
    reason: 'failure' in stage ? stage.failure.reason : undefined,
    cause: 'cause' in stage ? stage.cause : undefined,
  }
}

function describeStage({ stage, leftMs, repeats, cause }: TrialSummary): string {
  if (cause !== undefined) return `halted (${haltTexts[cause]})`
  if (stage === 'checking') return 'checking (an instance failed, and is trying the stable values)'
  if (stage === 'paused') {
    return `paused (the stable values fail too; repeat ${repeats + 1} of ${maxRepeats} begins once the fleet is healthy)`
  }
  return leftMs === undefined ? stage : `${stage}, at most ${Math.ceil(leftMs / 1000)} s left`
}
