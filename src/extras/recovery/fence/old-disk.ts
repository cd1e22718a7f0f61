// Keeps a member from continuing a history whose later writes are only in its backup. ../README.md has the argument.

import { decodeAncestry } from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { findUndisputedEnd, type TimelineTip } from '../../../archive/writer/index.js'
import { program } from '../../../base/caller.js'
import { pause } from '../../../base/time/clock.js'
import type { LogPosition } from '../../../consensus/driver/index.js'
import { problem } from '../../../domain/problems/kinds.js'
import { advise } from '../../../domain/remedies/advise.js'
import { anyRecoverCommand } from '../../../domain/remedies/recovery-steps.js'
import { clusterWaitOf } from '../../../member/cluster-wait.js'
import { startError } from '../../../member/errors.js'
import type { MemberStoreOptions } from '../../../member/open/open-store.js'
import { endsBefore } from '../../../member/peers/vote-floor.js'
import { recoverCommand } from '../../../member/recover-command.js'
import { logWait } from '../../../member/start-waits.js'
import type { ReplicatedStore } from '../../../store/index.js'
import type { ArchivedEnds } from '../../../topics/controller/index.js'
import type { ArchiveMemory } from '../../backup/archive-memory.js'
import { readUrls } from '../../backup/backup-urls.js'
import { placeIdOf, placeOf } from '../../backup/place.js'
import { readArchivedEnds } from './archived-ends.js'
import { findMissingAccess } from './missing-access.js'

/** How long a start waits for the backup. */
const readTimeoutMs = 2000
const replayPollMs = 10
/** A replay makes no progress on a full disk. */
const replayStallMs = 2000
/** A lagging follower has normally found its leader by then. */
const reportAfterMs = 5000

type Opened = MemberStoreOptions & { readonly store: ReplicatedStore }

/** What the backup has beyond the member's data. */
interface Missing {
  /** A committed entry that the member lacks. */
  readonly end: LogPosition
  readonly lack: string
}

interface Compared {
  /** The member's own, which no copy has extended. */
  readonly timeline: string
  readonly missing?: Missing | undefined
}

export interface BackupComparison {
  /** The error with which a sole voter must exit, because nobody can bring it up to date. */
  readonly outdated?: Error | undefined
  /** Partitions are compared once they run. Undefined if the backup proves nothing. */
  readonly archivedEnds?: Promise<ArchivedEnds> | undefined
}

/**
 * Compares a restarted member with its continuous backup. Call before it exchanges Raft messages.
 * One that is behind serves nothing until it has a leader, and helps to elect none that is behind too.
 */
export async function holdIfBehindBackup(
  opened: Opened,
  memory: ArchiveMemory,
): Promise<BackupComparison> {
  const { configuration, backupTarget: target, start, store } = opened
  if (!configuration.backups?.continuous || target === undefined) return {}
  if (start.kind !== 'restart' || store.status.isForcedStart) return {}
  await replay(opened)
  // A disk that was in use after a write is no earlier copy of the disk that made it.
  const usedMs = Math.max(memory.checkedMs, store.status.recorded.lastWriteMs)
  const found = await readInTime(opened, (signal) => compare(opened, target, usedMs, signal))
  if (found === undefined) return {}
  const outdated = found.missing && holdFor(opened, found.missing)
  if (outdated !== undefined) return { outdated }
  return { archivedEnds: readArchivedEnds(opened, target, found.timeline, usedMs) }
}

/** @returns the error of a sole voter */
function holdFor(opened: Opened, { end, lack }: Missing): Error | undefined {
  const { configuration, store } = opened
  const { logEnd } = store.status.recorded
  const command = recoverCommand(configuration)
  // Each start of a sole voter adds a term, so its log position proves nothing.
  if (isSoleVoter(opened) && store.getRaftStatus().applied >= logEnd.index) {
    const remedies = [
      advise('restore-later-writes', { command }),
      advise('give-up-later-writes', { command }),
    ]
    const cause = `${lack}, as on an old copy of its disk. No data was changed.`
    return startError(configuration, 'data-directory-unusable', [cause, ...remedies].join('\n'))
  }
  if (!endsBefore(logEnd, end)) return undefined
  const hint = [
    'start the members that are down.',
    advise('recover-if-all-behind', { command }),
    advise('continue-without-later-writes', { command }),
  ].join('\n')
  holdUntilCaughtUp(opened, end, { missing: [lack], hint })
  const waiting = {
    ...problem('member-waiting', `member ${configuration.name} may be on an old disk: ${lack}`),
    // Anyone may read the status, so it has no paths.
    remedy: `Start the members that are down.\n${advise('recover-if-all-behind', { command: anyRecoverCommand })}`,
  }
  opened.problems.register(() => (store.gate.isBehind ? [waiting] : []))
  return undefined
}

function holdUntilCaughtUp(
  { store, peers: { voteFloor }, environment: { clock, logger }, cleanup }: Opened,
  end: LogPosition,
  details: { readonly missing: readonly string[]; readonly hint: string },
): void {
  voteFloor.committed = end
  store.gate.awaitCatchUp()
  const timer = clock.schedule(reportAfterMs, () => {
    if (store.getRaftStatus().leaderId === 0n)
      logWait(logger, 'waiting for a member that has the latest writes', details)
  })
  cleanup.defer(() => timer.cancel())
  store.gate.whenOpen(() => {
    voteFloor.committed = undefined
    timer.cancel()
  })
}

function isSoleVoter({ peers, identity }: Opened): boolean {
  const voters = peers.recordedMembers.filter(({ isLearner }) => !isLearner)
  return voters.length === 1 && voters[0]?.id === identity.memberId
}

/** Waits until the member has applied all that it can without its peers. */
async function replay(opened: Opened): Promise<void> {
  const { store, environment, fatalErrors } = opened
  const { clock, signal } = environment
  let last = { applied: -1, atMs: 0 }
  for (; ; await pause(clock, replayPollMs, signal)) {
    signal?.throwIfAborted()
    fatalErrors.signal.throwIfAborted()
    const { applied, commit } = store.getRaftStatus()
    if (applied >= (isSoleVoter(opened) ? store.status.recorded.logEnd.index : commit)) return
    if (applied > last.applied) last = { applied, atMs: clock.nowMs() }
    else if (clock.nowMs() - last.atMs >= replayStallMs) return
  }
}

/** Returns undefined if the backup fails or is slow, which its writer reports. */
async function readInTime(
  opened: Opened,
  find: (signal: AbortSignal) => Promise<Compared | undefined>,
): Promise<Compared | undefined> {
  const reading = new AbortController()
  let compared: Compared | undefined
  const read = find(reading.signal).then(
    (found) => {
      compared = found
    },
    (error: unknown) =>
      opened.environment.logger.debug('cannot compare the data with the backup', { error }),
  )
  try {
    await clusterWaitOf(opened, readTimeoutMs).untilDone(read)
    return compared
  } finally {
    reading.abort()
  }
}

async function compare(
  opened: Opened,
  target: Target,
  usedMs: number,
  signal: AbortSignal,
): Promise<Compared | undefined> {
  const { store } = opened
  const found = await findEnd(opened, target, signal)
  if (found === undefined) return undefined
  const { revision } = store.status.recorded
  const { timeline } = found
  const end = found.tip.position
  if (end.revision < revision) return { timeline }
  if (end.revision > revision) {
    const lack = `the backup has writes up to revision ${end.revision}, but this member's data ends at revision ${revision}`
    return usedMs > end.timeMs ? undefined : { timeline, missing: { end, lack } }
  }
  const { enabled: isEnabled, authRevision } = store.auth.status({ caller: program })
  const own = {
    auth: { isEnabled, revision: authRevision },
    usedMs,
    lacks: (entry: LogPosition) => lacksEntry(opened, entry),
  }
  const change = await findMissingAccess(target, found, own, signal)
  const lack =
    "the backup has changes to users, roles or authentication that this member's data lacks"
  return { timeline, missing: change && { end: change, lack } }
}

async function lacksEntry(opened: Opened, entry: LogPosition): Promise<boolean> {
  const { status, appliedLog } = opened.store
  const { logEnd } = status.recorded
  if (!isSoleVoter(opened)) return endsBefore(logEnd, entry)
  if (entry.index > logEnd.index) return true
  // A start that exits adds an entry too, which may have taken that index.
  return ((await appliedLog?.readTerm(entry.index)) ?? entry.term) !== entry.term
}

async function findEnd(
  { configuration, environment, identity, peers, store }: Opened,
  target: Target,
  signal: AbortSignal,
): Promise<TimelineTip | undefined> {
  const { dataDirectory, name } = configuration
  const last = dataDirectory && (await readUrls(environment.disk.fileSystem, dataDirectory))
  const { bootstrap, directories, ancestry } = store.status.recorded
  const first = bootstrap ? [[bootstrap.memberId, bootstrap.directoryId] as const] : []
  const own = {
    clusterId: identity.clusterId,
    // After a crash, a young cluster's bootstrap record may not be known to be committed.
    directories: [...first, ...directories, ...peers.directory.standing.admitted],
    ancestry: decodeAncestry(ancestry) ?? [],
    knowsAncestry: store.status.versionOf(identity.memberId) !== undefined,
    memberName: name,
    places: [placeOf(configuration), ...(last ? [last.holder] : [])].map(placeIdOf),
  }
  return findUndisputedEnd(target, own, signal)
}
