// The first round of the start that follows `metastore recover`, with nothing written.

import { newFlagsOf } from '../../../archive/format/index.js'
import { advise } from '../../../domain/remedies/advise.js'
import { isUnstartedSeed } from '../../../member/data-directory/recovery-record.js'
import { look, type Run } from './look.js'
import { lookAtLocal } from './look-local.js'
import { planResumption } from './plan-resumption.js'
import { readBackup } from './resume.js'

export interface StartCheck {
  /** Why the member would exit, or wait for the operator. */
  readonly obstacle?: string
  readonly warnings: readonly string[]
}

/** @param given has the settings and the backup that the member starts with */
export async function checkStart(given: Run): Promise<StartCheck> {
  const run = { ...given, from: undefined, source: undefined, isStarting: true }
  const own = await lookAtLocal(run.configuration, run.environment)
  if (own.prepared === undefined) return { warnings: [] }
  const backup = await readBackup(run, own)
  const step = planResumption(await look(run, { own, backup }))
  if (step.kind === 'fail')
    return { obstacle: `${step.problem}; run this command again`, warnings: [] }
  const problem =
    backup?.kind === 'locked' || backup?.kind === 'unreachable' ? backup.problem : undefined
  const warnings = backup?.kind === 'locked' ? [`the member cannot back up: ${problem}`] : []
  if (backup?.abandoned !== undefined) {
    const isExposed = backup.abandoned.isEncrypted && run.configured?.encryption === undefined
    warnings.push(
      `the member will back up to the abandoned backup${isExposed ? ', which is not encrypted' : ''}; unless the new one is lost, ${advise('recover-with-moved-backup', { flags: newFlagsOf(backup.abandoned) })}`,
    )
  }
  // A joining member is meant to wait.
  if (step.kind !== 'wait' || !isUnstartedSeed(own.prepared)) return { warnings }
  if (own.prepared.isClaimed && problem !== undefined)
    return { obstacle: `${problem}\n${step.hint}`, warnings: [] }
  return {
    warnings: [...warnings, `the member may wait: ${step.missing?.join('; ')}; ${step.hint}`],
  }
}
