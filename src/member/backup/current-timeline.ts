import type { Timeline } from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import { type ContinuousBackup, CurrentKeeper } from '../../archive/writer/index.js'
import { toHexId } from '../../base/ids.js'
import { hintFor, type Problem, problem } from '../../base/problems/kinds.js'
import { pause } from '../../base/time/clock.js'
import type { OpenedData } from '../open-data.js'
import { startsEmpty } from '../start/start-plan.js'

const standbyPollMs = 500
const checkMs = 5000

/** While this member writes the archive, makes its timeline the current one or reports that it is not. Never rejects. */
export async function keepTimelineCurrent(
  data: OpenedData,
  target: Target,
  backup: ContinuousBackup,
  signal: AbortSignal,
): Promise<void> {
  const { clock, logger } = data.environment
  const keeper = new CurrentKeeper(target, clock)
  const wasEmpty = startsEmpty(data.start.kind) || data.store.recorded.revision <= 1
  let rival: Timeline | undefined
  let problems: Problem[] = []
  data.problems.register(() => problems)
  let isFailing = false
  while (!signal.aborted) {
    const origin = backup.status().archivedIndex > 0 ? backup.origin() : undefined
    try {
      const found = origin && (await keeper.check(origin.timeline, signal))
      if (found?.id !== rival?.id) {
        problems = found ? [report(data, target.locate(), found, wasEmpty)] : []
      }
      rival = found
      isFailing = false
    } catch (error) {
      if (!isFailing && !signal.aborted) logger.warn('cannot check the current timeline', { error })
      isFailing = true
    }
    await pause(clock, origin === undefined ? standbyPollMs : checkMs, signal)
  }
}

/** Logs the problem, and returns it. */
function report(
  { identity, peers, environment: { logger } }: OpenedData,
  location: string,
  { id: timeline, clusterId, end: { revision } }: Timeline,
  wasEmpty: boolean,
): Problem {
  const isUnused =
    wasEmpty && !peers.directory.isRestored && clusterId === toHexId(identity.clusterId)
  const kind = isUnused ? 'backup-unused' : 'backup-not-current'
  const fields = { location, timeline, revision, hint: hintFor(kind) }
  if (isUnused)
    logger.error('this cluster started empty, but its backup holds earlier data', fields)
  else logger.error("this cluster's timeline is not the backup's current one", fields)
  return problem(
    kind,
    isUnused
      ? `this cluster started empty, but its backup at ${location} holds earlier data up to revision ${revision}`
      : `this cluster's timeline is not the current one in ${location}, which also holds timeline ${timeline} up to revision ${revision}`,
  )
}
