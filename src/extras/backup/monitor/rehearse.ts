import { planRestore, probePlan } from '../../../archive/format/index.js'
import type { FoundArchive } from '../../../member/decide/facts.js'
import { recordsPathOf } from '../../../topics/backup/index.js'
import { readRaisedStarts } from '../restore/raised-starts.js'
import { isBehind, isOfRival } from './problems.js'
import type { Rehearsal, Standing } from './view.js'

/** Plans the restore that a start would run, and tries each kind of file that it needs. Never rejects. */
export async function rehearse(
  { facts, source }: FoundArchive,
  standing: Standing,
  signal: AbortSignal,
): Promise<Rehearsal> {
  const chosen = { standing, facts, timeline: source?.timeline }
  if (source === undefined || isOfRival(chosen) || isBehind(chosen)) return chosen
  const { target, catalogue, timeline } = source
  try {
    await readRaisedStarts(target, signal)
    const plan = planRestore(catalogue, { kind: 'latest' }, timeline.id)
    const recordsBytes = await target.size(recordsPathOf(plan.bases[0]?.snapshot ?? ''), { signal })
    // Topic records can be read only with their own snapshot.
    const bases = recordsBytes === undefined ? plan.bases : plan.bases.slice(0, 1)
    const base = await probePlan(target, { ...plan, bases }, signal)
    return { ...chosen, loaded: { base, recordsBytes } }
  } catch (error) {
    return { ...chosen, error }
  }
}
