import { findSharedRevision, type RevisionAt, type Timeline } from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import { type ContinuousBackup, CurrentKeeper, findOwnBases } from '../../archive/writer/index.js'
import { startJob } from '../../base/async/jobs.js'
import { program } from '../../base/caller.js'
import { hasCode } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { type Problem, problem } from '../../domain/problems/kinds.js'
import { identityFromFlags } from '../../member/decide/facts.js'
import type { OpenedData } from '../../member/open/open-data.js'
import { withOwnCommand } from '../../member/recover-command.js'
import { startsEmpty } from '../../member/startup.js'
import type { ArchiveMemory } from './archive-memory.js'

const standbyPollMs = 500
const missingPollMs = 5000

/** What the archive's writer needs of recovery. */
export interface Recoveries {
  /** @throws MetastoreError `member-removed` if the backup has a recovery that replaced this member, or an error of the backup */
  checkBackup(signal: AbortSignal): Promise<void>
  /** Looks for such a recovery in the background. */
  askAgain(): void
  /** Whether this cluster began with a recovery that the backup is not known to have. */
  isUnpublished(): boolean
  /** Returns the function that stores this cluster's recoveries in the backup. */
  publication(signal: AbortSignal): () => Promise<void>
}

/** A timeline that a restore may choose instead of this cluster's. */
interface Rival {
  readonly timeline: Timeline
  /** Both have the history up to this revision, and possibly more. */
  readonly sharedRevision: number
  /** Whether it is an earlier life of this cluster, which then started empty. */
  readonly isUnused: boolean
}

/** While this member writes the archive, makes its timeline the current one or reports that it is not. */
export function keepTimelineCurrent(
  data: OpenedData,
  target: Target,
  backup: ContinuousBackup,
  memory: ArchiveMemory,
  recoveries: Recoveries,
  signal: AbortSignal,
): void {
  const { clock, logger } = data.environment
  const location = target.locate()
  const wasEmpty = startsEmpty(data.start.kind) || data.store.recorded.revision <= 1
  const isNew = () => wasEmpty && !data.peers.directory.isRestored
  // A new cluster must not hide an earlier one's data merely by having another ID.
  const clusterId =
    data.start.kind === 'create'
      ? undefined
      : toHexId(identityFromFlags(data.configuration).clusterId)
  const keeper = new CurrentKeeper(target, clock, clusterId, () => recoveries.checkBackup(signal))
  const publishRecovery = recoveries.publication(signal)
  let judged: readonly Timeline[] = []
  let rival: Rival | undefined
  let hasCompared = false
  data.problems.register(() => {
    if (rival) return [describe(data, location, rival)]
    // A recovery that could not claim the backup may still find another timeline in its way.
    const isAwaited = backup.origin() !== undefined || backup.status().archivedIndex === 0
    if (hasCompared || !isAwaited || !recoveries.isUnpublished()) return []
    return [problem('backup-behind', 'the backup does not have the recovered cluster yet')]
  })
  let isFailing = false
  let isStandby = true
  let knownGaps = 0
  const compareArchive = archiveComparison(data, target, memory, signal)
  startJob('keeping the timeline current', {
    clock,
    signal,
    pauseMs: () => (isStandby ? standbyPollMs : undefined),
    run: async () => {
      const { archivedIndex, failing, gaps } = backup.status()
      if (archivedIndex > 0 || memory.isMissing) await compareArchive()
      if (gaps !== knownGaps) keeper.forget()
      knownGaps = gaps
      const origin = archivedIndex > 0 ? backup.origin() : undefined
      isStandby = origin === undefined
      // A writer that cannot begin never reads the current timeline.
      if (isStandby && failing) recoveries.askAgain()
      const startMs = Math.floor(clock.dateMs())
      const found = origin ? await keeper.check(origin.timeline, signal) : []
      // A bare mount point shows no recovery either.
      if (origin && keeper.isUnchallenged && !memory.isMissing) memory.checkedMs = startMs
      if (found !== judged) {
        const reported = rival?.timeline.id
        rival = await chooseRival(data, target, found, isNew() && !keeper.hasParent, signal)
        if (rival && rival.timeline.id !== reported) log(data, location, rival)
      }
      judged = found
      hasCompared ||= origin !== undefined
      if (origin && keeper.isUndisputed) await publishRecovery()
      isFailing = false
    },
    onError: (error) => {
      if (!isFailing) logger.warn('cannot check the current timeline', { error })
      isFailing = true
    },
  })
}

/** The result lists the archive once per process, and then only while it is missing. A writer also does when it starts. */
function archiveComparison(
  { identity, peers, store, environment: { clock } }: OpenedData,
  target: Target,
  memory: ArchiveMemory,
  signal: AbortSignal,
): () => Promise<void> {
  let hasCompared = false
  let dueMs = 0
  return async () => {
    if ((hasCompared && !memory.isMissing) || clock.nowMs() < dueMs) return
    dueMs = clock.nowMs() + missingPollMs
    const bootstrap = { clusterId: identity.clusterId, directories: peers.directory.backupOwners() }
    const compare = memory.beginListing(store.appliedLog?.last.index ?? 0, signal)
    // Other checks report a target that cannot be listed.
    const bases = await findOwnBases(target, bootstrap, signal).catch(() => undefined)
    hasCompared = true
    if (bases !== undefined) await compare(bases)
  }
}

/** Chooses the timeline with the most revisions that this cluster lacks. One fork may be its own past. */
async function chooseRival(
  { store, identity }: OpenedData,
  target: Target,
  timelines: readonly Timeline[],
  isNew: boolean,
  signal: AbortSignal,
): Promise<Rival | undefined> {
  const revisionAt = revisionAtOf(store, signal)
  const rivals: Rival[] = []
  for (const timeline of timelines) {
    // The problem matters more than its figures, which are upper bounds.
    const sharedRevision = await findSharedRevision(target, timeline, revisionAt, signal).catch(
      () => 1,
    )
    const isUnused = isNew && timeline.clusterId === toHexId(identity.clusterId)
    rivals.push({ timeline, sharedRevision, isUnused })
  }
  return rivals.sort((a, b) => lackedRevisions(a) - lackedRevisions(b)).at(-1)
}

export function revisionAtOf(store: OpenedData['store'], signal: AbortSignal): RevisionAt {
  return (timeMs) =>
    store.history.resolve({ timeMs }, { signal, caller: program }).then(
      ({ revision }) => revision,
      (error: unknown) => {
        if (hasCode(error, 'compacted', 'time-not-recorded')) return 0
        throw error
      },
    )
}

function lackedRevisions({ timeline, sharedRevision }: Rival): number {
  return Math.max(0, timeline.end.revision - sharedRevision)
}

function describe(data: OpenedData, location: string, rival: Rival): Problem {
  const { id, end } = rival.timeline
  const own = (data.store.appliedLog?.last.revision ?? 0) - rival.sharedRevision
  const atMost = (count: number) =>
    count > 0 ? `at most ${count} ${count === 1 ? 'revision' : 'revisions'}` : 'no revisions'
  const costs = `a restore gives up ${atMost(own)} of this cluster, and keeping this cluster gives up ${atMost(lackedRevisions(rival))} of the backup`
  const found = rival.isUnused
    ? problem(
        'backup-unused',
        `this cluster started empty, but its backup at ${location} holds earlier data up to revision ${end.revision}; ${costs}`,
      )
    : problem(
        'backup-not-current',
        `this cluster's timeline is not the current one in ${location}, which also holds timeline ${id} up to revision ${end.revision}; ${costs}`,
      )
  return { ...found, remedy: found.remedy.replace('TIMELINE', id) }
}

function log(data: OpenedData, location: string, rival: Rival): void {
  const { logger } = data.environment
  const { id: timeline, end } = rival.timeline
  const { detail, remedy } = describe(data, location, rival)
  const hint = withOwnCommand(data.configuration, remedy)
  const message = rival.isUnused
    ? 'this cluster started empty, but its backup holds earlier data'
    : "this cluster's timeline is not the backup's current one"
  logger.error(message, { location, timeline, revision: end.revision, problem: detail, hint })
}
