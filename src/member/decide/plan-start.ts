import { majorityOf } from '../../base/majority.js'
import { advise } from '../../domain/remedies/advise.js'
import { BootstrapFlagsError } from '../configuration/index.js'
import {
  addCommand,
  noEtcdDataError,
  noPeersError,
  replacedError,
  startError,
  unlistedError,
} from '../errors.js'
import { recoverCommand } from '../recover-command.js'
import { identityFromFlags, type PeerWithData, type StartFacts } from './facts.js'
import {
  factsOf,
  findArchivedSelf,
  findSelf,
  haveAllResponded,
  listedPeers,
  peersToAsk,
  peersWithData,
  selfAt,
  startedVotersOf,
} from './find-members.js'
import { awaitBootstrap, bootstrapFlags, planLaterJoin } from './plan-later.js'
import {
  awaitAll,
  awaitKey,
  keyErrorOf,
  mayRestore,
  planMigration,
  planRestore,
  unlessOffering,
} from './plan-loading.js'
import { planRecovered } from './plan-recovered.js'
import { awaitResponses, cannotJoin, reject, type StartPlan } from './start-plan.js'

/**
 * Decides how a member starts. It takes the data from the first source that has any: its disk, its peers,
 * or the archive. The table is in README.md.
 */
export function planStart(facts: StartFacts): StartPlan {
  const { flags, disk } = facts
  const recovered = planRecovered(facts)
  if (recovered !== undefined) return recovered
  switch (disk.kind) {
    case 'data':
    case 'second-cluster': {
      const { identity } = disk
      if (flags.forceNewCluster && !disk.wasForced) {
        return { kind: 'force', reason: '--force-new-cluster is set', identity }
      }
      if (disk.kind === 'second-cluster') return reject(disk.error)
      return { kind: 'restart', reason: 'the member has a data directory', identity }
    }
    case 'etcd-restore':
      return { kind: 'migrate', reason: 'etcdutl restored a snapshot', identity: disk.identity }
    case 'etcd':
      return planMigration(facts, disk)
    case 'damaged':
      return flags.autoReplace ? planWithoutData(facts) : reject(disk.error)
    case 'empty':
    case 'lost':
      return planWithoutData(facts)
  }
}

function planWithoutData(facts: StartFacts): StartPlan {
  const { flags, archive } = facts
  const [best, ...others] = peersWithData(facts)
  if (best !== undefined) return planJoining(facts, best, others)
  const incompatible = [...facts.peers.values()].find(({ kind }) => kind === 'incompatible')
  if (incompatible?.kind === 'incompatible') {
    return reject(startError(flags, 'data-directory-unusable', incompatible.problem))
  }
  if (archive.kind === 'unread' || !haveAllResponded(facts)) return awaitResponses
  const keyError = keyErrorOf(archive)
  if (keyError !== undefined) return awaitKey(keyError)
  if (mayRestore(facts) && archive.kind !== 'empty') return planRestore(facts)
  return awaitBootstrap(facts) ?? planCreation({ ...facts, flags: bootstrapFlags(facts) })
}

/** A peer has data, so this member gets its identity from that cluster, or does not start. */
function planJoining(facts: StartFacts, best: PeerWithData, others: PeerWithData[]): StartPlan {
  const { flags, disk } = facts
  const { name, engine, replacedMember, initialAdvertisePeerUrls } = flags
  const { clusterId, initialMembers, members, url } = best
  const peers = [best, ...others]
  const self = selfAt(facts, best)
  // A removed member has nothing to replace, as after --force-new-cluster. It joins as a new one.
  const wasRemoved = !self?.name && members.every((each) => each.name !== name)
  const isLost = self !== undefined && hasRun(facts, self.id, peers)
  const isNew = (replacedMember === name && wasRemoved) || (!isLost && isBeingRestored(facts, best))
  if (replacedMember !== '' && !isNew) {
    const peerUrls = initialAdvertisePeerUrls
    const reason = '--replace is set'
    return { kind: 'replace', reason, peers, replaces: replacedMember, peerUrls, silentMs: 0 }
  }
  if (isLost && flags.autoReplace) {
    return {
      kind: 'replace',
      reason: `local data is lost or corrupt, and ${url} has the cluster's`,
      peers,
      replaces: self.name || name,
      peerUrls: self.peerUrls,
      silentMs: disk.kind === 'damaged' ? 0 : flags.autoReplaceAfterMs,
    }
  }
  // Another peer may know better.
  if (!haveAllResponded(facts)) return awaitResponses
  if (isLost) {
    const peerId = members.find(({ peerUrls }) => peerUrls.includes(url))?.id
    return reject(disk.kind === 'lost' ? disk.error : replacedError(flags, self.id, peerId))
  }
  if (self === undefined) {
    const problem = `${url}: the cluster has no member with these URLs`
    const hint = `run: ${addCommand(flags)}\n${advise('join-during-recovery', { command: recoverCommand(flags) })}`
    if (facts.archive.kind === 'unread') return awaitResponses
    const later = planLaterJoin(facts, peers)
    if (later !== undefined) return later
    const expectsToJoin = flags.initialClusterState === 'existing' || flags.autoReplace
    return expectsToJoin ? cannotJoin([problem], hint) : reject(unlistedError(flags, problem, hint))
  }
  if (self.name === '' && members.some((each) => each.name === name)) {
    return cannotJoin([`another member is already named "${name}"`], 'choose a different --name')
  }
  const isInitial = initialMembers.some(({ id }) => id === self.id)
  if (flags.migrateFromEtcd && isInitial && best.restoredRevision === 0) {
    return reject(noEtcdDataError(flags))
  }
  const identity = { name, engine, clusterId, memberId: self.id, initialMembers }
  const reason = `${url} has data, and lists this member as new`
  return awaitSilent(facts) ?? { kind: 'join', reason, identity, members }
}

/**
 * Whether a restored cluster counts on this member, and so may have no quorum to replace it. Every other
 * member must have responded, because any of them may know that it has run.
 */
function isBeingRestored(facts: StartFacts, peer: PeerWithData): boolean {
  const self = selfAt(facts, peer)
  const isInitial = peer.initialMembers.some(({ id }) => id === self?.id)
  const areAllKnown = peer.members.every((each) => {
    const kind = factsOf(facts, each)?.kind
    return each === self || kind === 'data' || kind === 'empty'
  })
  return mayRestore(facts) && peer.restoredRevision > 0 && isInitial && areAllKnown
}

/** The IDs under which the peers show that this member has run, and that of its flags if it could create a cluster. */
export function findLostIds(facts: StartFacts): bigint[] {
  const { flags } = facts
  const peers = peersWithData(facts)
  const [best] = peers
  if (best === undefined) return []
  const self = selfAt(facts, best)
  if (self !== undefined && !hasRun(facts, self.id, peers)) return []
  const lost = self ?? findSelf(flags, best.initialMembers)
  if (lost === undefined) return []
  const mayCreate = flags.initialClusterState === 'new'
  return mayCreate ? [lost.id, identityFromFlags(flags).memberId] : [lost.id]
}

/** A member that has run under an ID has forgotten its votes, and must not use that ID again. */
function hasRun(facts: StartFacts, memberId: bigint, peers: readonly PeerWithData[]): boolean {
  const { flags, disk, lostIds } = facts
  if (disk.kind === 'damaged' && disk.identity.memberId === memberId) return true
  // A peer that missed a restore knows only what came before it.
  const current = peers.filter((each) => each.restoredRevision === peers[0]?.restoredRevision)
  return current.some(({ members, initialMembers, restoredRevision }) => {
    const reported = members.find(({ id }) => id === memberId)?.hasRun
    // A restore makes all members new again, and they still need a majority to admit them.
    const isRenewed = restoredRevision > 0 && initialMembers.some(({ id }) => id === memberId)
    if (reported === false && isRenewed && !flags.confirmFirstStart) return false
    return reported === true || lostIds.includes(memberId)
  })
}

/** No data was found. A new cluster also takes flags that ask for one, and no sign of an earlier one. */
function planCreation(facts: StartFacts): StartPlan {
  const { flags, disk } = facts
  const { initialClusterProblem, initialClusterState, autoReplace } = flags
  const noEtcdData = flags.migrateFromEtcd ? noEtcdDataError(flags) : undefined
  const loss = 'error' in disk ? disk.error : noEtcdData
  const hasPeers = peersToAsk(facts).length > 0
  if (initialClusterProblem && !loss)
    return reject(new BootstrapFlagsError(initialClusterProblem.message))
  if (hasPeers && (initialClusterState === 'existing' || (loss && autoReplace))) {
    const missing = [...facts.peers].map(([url, peer]) =>
      'problem' in peer ? peer.problem : `${url}: has none of the cluster's data`,
    )
    const hint = `start a member that has data, or the initial members of a new cluster.\n${advise('recover-if-none-left', { command: recoverCommand(flags) })}`
    return cannotJoin(missing, loss?.message ?? hint)
  }
  if (loss) return reject(loss)
  if (initialClusterState === 'existing') return reject(noPeersError())
  const voters = startedVotersOf(facts.archive.members)
  if (
    findArchivedSelf(flags, voters) &&
    majorityOf(flags.initialCluster.length) < majorityOf(voters.length)
  ) {
    const hint = `start them, or give a new cluster its own --backup-directory.\n${advise('recover-if-others-lost', { command: recoverCommand(flags) })}`
    return cannotJoin(['the backup lists this member with others that may still be running'], hint)
  }
  return planBootstrap(facts)
}

/** A listed member that has not said that it is empty may have the data of an earlier cluster. */
function planBootstrap(facts: StartFacts): StartPlan {
  const { flags } = facts
  const step = 'creating a cluster'
  const listed = listedPeers(flags)
  const empty = listed.filter((each) => factsOf(facts, each)?.kind === 'empty')
  const loading = unlessOffering(facts, empty, (offer) => !offer?.appliedIndex)
  if (loading.length > 0) return awaitAll(step, loading)
  const create = { kind: 'create', identity: identityFromFlags(flags) } as const
  const missing = unlessOffering(facts, listed, () => true)
  if (missing.length === 0) return { ...create, reason: 'all listed members are empty' }
  if (flags.confirmFirstStart) {
    return awaitSilent(facts) ?? { ...create, reason: '--confirm-first-start is set' }
  }
  const hint = `start them; one of them may have the cluster's data.\n${advise('create-without-members')}`
  const wait = awaitAll(step, missing, hint)
  // One of them may see a backup to restore, which takes a member without a directory.
  if (mayRestore(facts)) return wait
  const reason = 'the member is empty, and no reachable peer has data'
  return awaitSilent(facts) ?? { ...create, reason, heldBy: wait }
}

/** A peer that is still opening its store may remember this member. */
function awaitSilent({ peers }: StartFacts): StartPlan | undefined {
  const missing = [...peers.values()].flatMap((peer) =>
    peer.kind === 'silent' ? peer.problem : [],
  )
  return missing.length === 0 ? undefined : cannotJoin(missing, 'try again')
}
