// Turns a plan into the record for the member's next start. It is pure.

import {
  type Extent,
  type Fork,
  type History,
  namesOf,
  raisedRevision,
} from '../../../archive/format/index.js'
import { isAt } from '../../../base/network/peer-address.js'
import type { MemberIdentity } from '../../../member/data-directory/member-identity.js'
import type { JoinRecord, SeedRecord } from '../../../member/data-directory/recovery-record.js'
import { encodeAccess } from '../../../store/mvcc/index.js'
import { defaultRaise, revisionByClock } from '../../backup/restore/restored-revision.js'
import { ancestryAfter, covers, extentOf } from '../ancestry/compare.js'
import { copiesOf, seedsOf, startedForks, waivesLocal } from './copies.js'
import { type RecoveryFacts, runningPeers, storedClusterIds } from './facts.js'
import { awaitedBy } from './former-voters.js'
import type { JoinPlan, SeedPlan } from './plan.js'

const maxReplaced = 256

export function joinRecord(
  facts: RecoveryFacts,
  { peerUrls, clusterId, isRunning }: JoinPlan,
): JoinRecord {
  const isDeliberate = waivesLocal(facts)
  return {
    kind: 'join',
    isReady: true,
    peerUrls,
    clusterId,
    isDeliberate,
    awaitsSeed: !isRunning,
    ...ownData(facts),
  }
}

/** The ancestry is empty until {@link withFork}, because only a restore finds out where its source ends. */
export function seedRecord(
  facts: RecoveryFacts,
  { source, position, keptAccess }: SeedPlan,
  configured: MemberIdentity,
  { id, isClaimed }: Pick<SeedRecord, 'id' | 'isClaimed'>,
): SeedRecord {
  const { local, backup, named, prepared, peerUrls } = facts
  const earlier = prepared?.kind === 'seed' ? prepared : undefined
  const peers = runningPeers(facts)
  const own = local.kind === 'data' ? local : undefined
  const owner = source === 'local' ? own : undefined
  const known = [
    ...[own, backup, ...peers, named].flatMap((each) => each?.members ?? []),
    ...(earlier?.formerMembers ?? []),
    ...configured.initialMembers,
  ].filter(({ id }) => id !== 0n)
  // A returning member believes its removal only from the ID that it expects at this address.
  const predecessor = known.find((each) => isAt(each, peerUrls))
  const memberId = (owner ?? earlier)?.memberId ?? predecessor?.id ?? configured.memberId
  const others = known
    .filter(({ id }) => id !== memberId)
    .map(({ id, name, peerUrls }) => [`${id} ${peerUrls}`, { id, name, peerUrls }] as const)
  return {
    kind: 'seed',
    id,
    isReady: true,
    stage: owner?.isForced ? 'forcing' : 'prepared',
    source,
    // A restore keeps the cluster ID, so that returning members learn of their removal.
    clusterId:
      owner?.history.clusterId ??
      storedClusterIds(facts)[0] ??
      (peers[0] ?? earlier ?? configured).clusterId,
    memberId,
    position,
    highest: highestOf(facts, position),
    isDeliberate: facts.from !== undefined,
    ancestry: [],
    isClaimed,
    access: keptAccess && encodeAccess(keptAccess).toString('base64'),
    formerMembers: [...new Map(others).values()],
    ...ownData(facts),
  }
}

function ownData({ local, prepared }: RecoveryFacts): Pick<JoinRecord, 'own' | 'isMoved'> {
  const isMoved = prepared?.isMoved === true
  if (local.kind !== 'data') return { isMoved }
  const { history, isForced, copy } = local
  return { isMoved, own: { history, isForced, copy } }
}

/** The highest revision and term that clients may have seen. */
function highestOf(facts: RecoveryFacts, start: SeedRecord['highest']): SeedRecord['highest'] {
  const { prepared, backup } = facts
  const ends = [start, ...copiesOf(facts).map(({ history }) => history.end)]
  if (prepared?.kind === 'seed') ends.push(prepared.highest)
  if (backup?.highest) ends.push(backup.highest)
  // A stored offer counts even if its machine is back without the data.
  const ownId = prepared?.kind === 'seed' ? prepared.id : undefined
  const stored = (backup?.offers ?? []).flatMap(({ seed }) =>
    seed && seed.fork.id !== ownId ? seed : [],
  )
  const starting = [...seedsOf(facts), ...stored].flatMap(({ isStarting, fork }) =>
    isStarting ? fork : [],
  )
  const revisions = [...ends, ...startedForks(facts), ...starting].map(({ revision }) => revision)
  return {
    revision: Math.max(backup?.snapshot?.revision ?? 0, claimedRevision(facts), ...revisions),
    term: Math.max(...ends.map(({ term }) => term)),
  }
}

/** Where a seed may have continued, if its claim is all that is left of it. */
function claimedRevision(facts: RecoveryFacts): number {
  const { claim, offers = [], highest } = facts.backup ?? {}
  const own = facts.prepared?.kind === 'seed' ? facts.prepared : undefined
  const known = [own, ...startedForks(facts), ...offers.map(({ seed }) => seed?.fork)]
  if (claim === undefined || known.some((each) => each?.id === claim.id)) return 0
  return raisedRevision(claim.position.revision, defaultRaise, highest?.revision ?? 0)
}

/** What naming `source` gives up: each copy that the plan has shown, as far as it went then. */
export function consentTo(facts: RecoveryFacts, source: History): Extent[] {
  // Returning to a moment or a snapshot also gives up the topic records since, wherever they are.
  const isNamed = facts.named !== undefined
  return copiesOf(facts)
    .filter(({ history }) => isNamed || !covers(source, history))
    .map(({ history }) => extentOf(history))
}

/**
 * Adds the fork, which follows everything in `facts`. A start repeats this with what it finds.
 * @param least has the revision that the data is already at
 */
export function withFork(
  facts: RecoveryFacts,
  seed: SeedRecord,
  source: History,
  least: Pick<Fork, 'givenUp' | 'dateMs' | 'revision' | 'isReturn'>,
): SeedRecord {
  const highest = highestOf(facts, seed.highest)
  const started = startedForks(facts)
  const seen = [...started, ...(source.ancestry ?? []), ...seedsOf(facts).map(({ fork }) => fork)]
  const dateMs = Math.max(Math.floor(least.dateMs), ...seen.map((each) => each.dateMs + 1))
  const replaces = [source, ...copiesOf(facts).map(({ history }) => history)]
    .filter(({ clusterId }) => clusterId === seed.clusterId)
    .flatMap(namesOf)
    // Newest first, so that the limit drops the oldest.
    .concat(started.toReversed().flatMap(({ id, replaces }) => [id, ...replaces]))
  // Other recoveries from that source are recorded in other backups.
  const isNewBackup = facts.named?.kind === 'backup' && facts.backup?.kind === 'empty'
  const raised = Math.max(
    least.revision,
    raisedRevision(source.end.revision, defaultRaise, highest.revision),
  )
  const fork = {
    id: seed.id,
    dateMs,
    revision:
      seed.isClaimed && !isNewBackup
        ? raised
        : revisionByClock(dateMs, raised, source.ancestry?.at(-1)),
    parent: extentOf(withKnownCommit(facts, source)),
    givenUp: least.givenUp,
    replaces: [...new Set(replaces)].slice(0, maxReplaced),
    ...(least.isReturn && { isReturn: true }),
    awaited: awaitedBy(facts, seed.id),
  }
  return { ...seed, highest, ancestry: ancestryAfter(source, fork) }
}

/** A stored commit index lags. The backup has only committed writes, and so has a member that was alone. */
function withKnownCommit({ backup }: RecoveryFacts, source: History): History {
  const { end, memberIds } = source
  const archived = backup?.kind === 'data' ? backup.history.end : undefined
  const isArchived = archived?.revision === end.revision && archived.timeMs === end.timeMs
  const committed = source.committed && {
    ...source.committed,
    revision: end.revision,
    timeMs: end.timeMs,
  }
  return isArchived || memberIds.length === 1 ? { ...source, committed } : source
}
