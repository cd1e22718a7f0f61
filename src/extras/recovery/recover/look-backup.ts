import {
  type ArchivedMember,
  type Catalogue,
  findAbandonment,
  type History,
  latestTimelines,
  listRestores,
  originsOf,
  type Point,
  type Position,
  pendingClaim,
  pendingSuccessor,
  planRestore,
  readAllRecovered,
  readAncestry,
  readCatalogue,
  readLatestMembers,
  readOffers,
  readTerms,
  recoveredKey,
  type Timeline,
  timelineAncestryKey,
  unforkedId,
} from '../../../archive/format/index.js'
import { timeAfterEnd } from '../../../archive/replay/index.js'
import { openObject, type Target } from '../../../archive/target/index.js'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { hasCode, messageOf } from '../../../base/errors/errors.js'
import { type Addressed, listsAny, listsLookalikes } from '../../../base/network/peer-address.js'
import type { MemberEnvironment } from '../../../member/environment.js'
import { EtcdSnapshot } from '../../../store/backup/index.js'
import { recordsPathOf, SavedTopics } from '../../../topics/backup/index.js'
import { readArchiveState } from '../../backup/archive-state.js'
import { nameFile, withSnapshot } from '../../backup/restore/restore.js'
import { type PointRequest, planWithin } from '../../backup/restore/restore-point.js'
import { findRecords } from '../../backup/restore/restore-topics.js'
import { withAncestry } from '../ancestry/compare.js'
import type { BackupFacts, Contents, NamedSource } from './facts.js'

type Environment = Pick<MemberEnvironment, 'clock' | 'disk' | 'signal'>

/**
 * Reads the latest state of the configured backup. A failure is a finding.
 * @param ownClusterId is that of the local data. Default: the backup's.
 * @param known are the members of the configuration and the local data
 */
export async function lookAtBackup(
  target: Target,
  { disk, signal }: Environment,
  ownClusterId: bigint | undefined,
  known: readonly Addressed[],
): Promise<BackupFacts> {
  let found: Omit<BackupFacts, 'kind'> = { location: target.locate(), members: [] }
  try {
    const { catalogue, isUsed, unmounted } = await readArchiveState(target, disk, signal)
    const { timelines, claim } = catalogue
    const latest = latestTimelines(catalogue)
    const clusterId = ownClusterId ?? claim?.clusterId
    const highestOf = (field: keyof Position) =>
      Math.max(0, ...timelines.map(({ end }) => end[field]))
    // A recovered or restored cluster may have served before it had a timeline, and under another cluster ID.
    const raised = [
      ...(await readAllRecovered(target, signal)),
      ...(await listRestores(target, signal)),
    ].map(({ revision }) => revision)
    found = {
      ...found,
      offers: await readOffers(target, signal),
      recovered:
        clusterId === undefined ? [] : await readAncestry(target, recoveredKey(clusterId), signal),
      timelines: [...new Set(timelines.map(unforkedId))],
      highest: { revision: Math.max(highestOf('revision'), ...raised), term: highestOf('term') },
      ends: latest.map(({ end }) => end),
      candidates: (latest.length > 1 ? latest.toReversed() : [])
        .filter(({ periods }) => periods.length > 0)
        .map(({ id, end }) => ({ id, end })),
      claim: claim && { ...claim, isPending: pendingClaim(catalogue) !== undefined },
      members: await membersOf(target, catalogue, signal),
      hasRecords: await hasRecords(target, signal),
    }
    const newest = await newestSnapshot(target, catalogue, known, signal)
    found = { ...found, snapshot: newest?.facts }
    if (unmounted !== undefined) throw unmounted
    // A renamed member has no scheduled snapshots under its new name, so the archive is another cluster's.
    if (newest && listsLookalikes(found.members, known) && listsAny(newest.members, known)) {
      const { location, hasRecords = false, snapshot } = found
      return { kind: 'empty', location, members: [], hasRecords, snapshot }
    }
    if (!isUsed) return { ...found, kind: 'empty' }
    const memberIds = found.members.map(({ id }) => id)
    const begun = awaitingFirstBase(catalogue)
    if (begun !== undefined) {
      const history = await historyOf(target, begun, begun.end, signal)
      found = { ...found, withoutBase: { ...history, memberIds } }
    }
    const { timeline, through: end } = planRestore(catalogue, { kind: 'latest' })
    if (timeline.unreadable !== undefined) throw timeline.unreadable
    const history = { ...(await historyOf(target, timeline, end, signal)), memberIds }
    const abandoned = await findAbandonment(target, timeline, signal)
    return { ...found, kind: 'data', abandoned, history, timeline: timeline.id }
  } catch (error) {
    signal?.throwIfAborted()
    if (hasCode(error, 'backup-key')) return { ...found, kind: 'locked', problem: error.message }
    const kind = hasCode(error, 'backup-unreachable', 'backup-denied', 'backup-failed')
      ? 'unreachable'
      : 'unusable'
    return { ...found, kind, problem: messageOf(error) }
  }
}

/** A snapshot needs a quorum, so a cluster that loses it early leaves a timeline with nothing but segments. */
function awaitingFirstBase({ timelines, problems }: Catalogue): Timeline | undefined {
  const [only] = timelines
  if (only === undefined || timelines.length > 1 || problems.length > 0) return undefined
  const isIntact = only.unreadable === undefined && only.clusterId !== ''
  return isIntact && only.periods.length === 0 && !only.isMarked ? only : undefined
}

export async function historyOf(
  target: Target,
  timeline: Timeline,
  end: Position,
  signal: AbortSignal | undefined,
): Promise<History> {
  const origins = originsOf(timeline)
  const ancestry = await readAncestry(target, timelineAncestryKey(unforkedId(timeline)), signal)
  // A booted copy of a sole voter begins a later term without the original's last writes.
  const terms = await readTerms(target, timeline, end, signal)
  const clusterId = clusterIdOf(timeline)
  return withAncestry({ clusterId, origins, memberIds: [], end, terms }, ancestry)
}

/** @throws MetastoreError if the point cannot be restored */
export async function lookAtPoint(
  request: PointRequest,
  { clock, signal }: Environment,
): Promise<NamedSource> {
  const { target } = request
  const catalogue = await readCatalogue(target, signal)
  const plan = planWithin(catalogue, request, clock.dateMs())
  const { timeline, through } = plan
  // Writes between the backup's end and a later time are given up too.
  const point: Point = timeAfterEnd(plan) === undefined ? plan.point : { kind: 'latest' }
  return {
    kind: 'backup',
    location: target.locate(),
    members: await membersOf(target, catalogue, signal),
    clusterId: clusterIdOf(timeline),
    hasRecords: await hasRecords(target, signal),
    abandoned: await findAbandonment(target, timeline, signal),
    point,
    untilMs: plan.point.kind === 'time' ? plan.point.timeMs : undefined,
    // The log position of an earlier point is unknown until the replay. `through` may lie beyond it,
    // and would make the source appear to have writes that the operator is giving up.
    position:
      point.kind === 'latest'
        ? through
        : { ...unknownPosition, revision: point.kind === 'revision' ? point.revision : 0 },
  }
}

const unknownPosition = { index: 0, term: 0, revision: 0, timeMs: 0 }

/** Verifies the file, so that no data is set aside for one that cannot be restored. */
export function lookAtSnapshot(
  location: string,
  files: Pick<FileSystem, 'open'>,
): Promise<NamedSource> {
  const read = async (snapshot: EtcdSnapshot): Promise<NamedSource> => {
    const { leases } = await snapshot.check(() => {}).catch(nameFile(location))
    const { members } = await snapshot.cluster()
    const position = { ...unknownPosition, revision: snapshot.revision }
    const topics = await SavedTopics.read(snapshot)
    const records = await findRecords(location, snapshot, topics, files)
    const contents = {
      ...snapshotContents(snapshot, members, await lastWriteMsOf(snapshot)),
      hasLeases: leases > 0,
      standings: topics.standings(),
      spans: records?.summary.spans ?? new Map(),
    }
    return {
      kind: 'snapshot',
      location,
      members,
      hasRecords: records !== undefined,
      point: { kind: 'latest' },
      position,
      contents,
    }
  }
  return withSnapshot(location, read, files)
}

export function snapshotContents(
  { appliedIndex: index, appliedTerm: term, revision, compactedRevision }: EtcdSnapshot,
  members: readonly ArchivedMember[],
  timeMs = 0,
): Contents {
  const end = { index, term, revision: Math.max(revision, compactedRevision), timeMs }
  return { end, memberIds: members.map(({ id }) => id) }
}

async function lastWriteMsOf(snapshot: EtcdSnapshot): Promise<number> {
  let timeMs = 0
  for await (const infos of snapshot.revisionInfos())
    timeMs = infos.find(({ revision }) => revision === snapshot.revision)?.timeMs ?? timeMs
  return timeMs
}

async function hasRecords(target: Target, signal: AbortSignal | undefined): Promise<boolean> {
  const names = new Set(await target.list('', { signal }))
  return [...names].some((name) => names.has(recordsPathOf(name)))
}

async function membersOf(
  target: Target,
  catalogue: Catalogue,
  signal: AbortSignal | undefined,
): Promise<ArchivedMember[]> {
  const members: ArchivedMember[] = []
  for (const latest of latestTimelines(catalogue)) {
    for (const timeline of [latest, pendingSuccessor(catalogue, latest)]) {
      if (timeline) members.push(...((await readLatestMembers(target, timeline, signal)) ?? []))
    }
  }
  return members
}

interface FoundSnapshot {
  readonly members: readonly Addressed[]
  readonly facts: BackupFacts['snapshot']
}

/** That of a lookalike is the last resort, because the members may have been renamed. */
async function newestSnapshot(
  target: Target,
  { snapshots }: Catalogue,
  known: readonly Addressed[],
  signal: AbortSignal | undefined,
): Promise<FoundSnapshot | undefined> {
  let lookalike: FoundSnapshot | undefined
  for (const { name, dateMs } of snapshots.toReversed()) {
    try {
      const snapshot = await EtcdSnapshot.open(await openObject(target, name, { signal }))
      const { members } = await snapshot.cluster()
      const facts = { location: target.locate(name), revision: snapshot.revision, dateMs }
      if (!listsLookalikes(members, known)) return { members, facts }
      lookalike ??= { members, facts }
    } catch (error) {
      if (!hasCode(error, 'data-corrupt', 'backup-not-found')) throw error
    }
  }
  return lookalike
}

function clusterIdOf({ clusterId }: Timeline): bigint {
  return BigInt(`0x${clusterId}`)
}
