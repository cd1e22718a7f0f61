// Midway through a recovery, the missing machines explain other problems, whose remedies would mislead.

import type { Problem } from './kinds.js'
import type { Observation } from './observation.js'

const whileMissing =
  'They continue automatically as the missing members return. Removing a member gives up the records that only it has.'

/** Leaves `recovery-incomplete` as the only next step, unless something else is wrong too. */
export function withOneRecoveryStep(
  problems: readonly Problem[],
  observations: readonly Observation[],
): readonly Problem[] {
  if (!problems.some(({ id }) => id === 'recovery-incomplete')) return problems
  const missing = observations.flatMap(
    ({ details }) => details?.recovery?.awaited.map(({ name }) => name) ?? [],
  )
  const allWork = observations.every(({ member, status }) => member.isLearner || status?.leader)
  return problems.flatMap((each) => {
    if (each.id === 'no-fault-tolerance' && allWork) return []
    if (each.id !== 'partitions-waiting') return each
    const awaited = each.fields?.awaited
    return awaited?.every((name) => missing.includes(name))
      ? { ...each, remedy: whileMissing }
      : each
  })
}
