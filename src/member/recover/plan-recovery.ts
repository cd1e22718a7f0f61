// The one decision of `metastore recover`. It is pure.

import {
  type ArchivedMember,
  describePosition,
  isAt,
  type Position,
} from '../../archive/format/index.js'
import { shellWord } from '../../base/encoding/quoting.js'
import { type History, hasWritesOf, isRelated, mayBeRecoveredSince } from './compare.js'
import {
  type LocalData,
  type NamedSource,
  type RecoveryFacts,
  type RunningPeer,
  runningPeers,
  type Seeding,
  type SourceKind,
} from './facts.js'

export type RecoveryPlan = {
  readonly reason: string
  readonly givesUp: readonly string[]
  /** What the operator can do instead, or must do first. */
  readonly next: readonly string[]
} & (
  | { readonly action: Inaction }
  | { readonly action: 'seed'; readonly source: SourceKind; readonly position: Position }
  | { readonly action: 'join'; readonly peerUrls: readonly string[]; readonly clusterId: bigint }
)

type Inaction = 'nothing' | 'begin-elsewhere' | 'choose' | 'reject'

interface Copy {
  readonly kind: 'local' | 'peer' | 'backup'
  readonly label: string
  readonly history: History
}

/** A cluster that runs, or whose first member is about to start. */
interface Cluster {
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly clusterId: bigint
  readonly histories: readonly History[]
  readonly seeding: Seeding | undefined
}

export function planRecovery(facts: RecoveryFacts): RecoveryPlan {
  const { local, name } = facts
  const isWaiting = facts.peers.some(
    ({ kind, url }) => (kind === 'empty' || kind === 'starting') && isAt(facts, [url]),
  )
  if (local.kind === 'running' || isWaiting) {
    return stop('reject', `member ${name} is running`, [
      'to see whether the cluster needs recovery: metastore status',
      'if it does, stop the member and run this command again',
    ])
  }
  const running = runningPeers(facts)
  const live = running.filter(
    (peer) => peer.isServing || peer.seeding?.isPending || hasQuorum(peer.members, running),
  )
  if ((live.length > 0 ? live : running).some((peer) => seesRunning(peer, name))) {
    return stop('reject', `member ${name} is already running elsewhere`, [
      'to replace it, stop it and run this command again',
      rehearsal(facts),
    ])
  }
  if (live[0] !== undefined) return planBesideCluster(facts, live[0], live)
  if (facts.hasLiveWriter) {
    return stop('reject', 'a running member still writes to the backup', [
      'to join its cluster, make its peer URL reachable from here and run this command again',
      'to replace its cluster, stop every member and run this command again',
      rehearsal(facts),
    ])
  }
  const plan = planWithoutCluster(facts)
  const starting = facts.peers.find(({ kind }) => kind === 'starting')
  if (plan.action !== 'seed' || starting === undefined) return plan
  return stop('reject', `member ${starting.name} is starting, and has not said what it holds`, [
    'wait for it or stop it, and run this command again',
  ])
}

function planWithoutCluster(facts: RecoveryFacts): RecoveryPlan {
  const { from, backup, name } = facts
  if (from !== undefined && from !== 'cluster') return planNamed(facts, from)
  const claim = backup?.claim
  if (claim?.isPending && claim.name !== name)
    return planJoin(facts, { ...claim, histories: [], seeding: claim })
  if (from === 'cluster' && facts.prepared?.kind !== 'join') {
    return stop('reject', 'no running cluster was found', [
      'start the member that was recovered first, and run this command again',
    ])
  }
  return planRepeated(facts) ?? planUnnamed(facts)
}

function planBesideCluster(
  facts: RecoveryFacts,
  first: RunningPeer,
  live: readonly RunningPeer[],
): RecoveryPlan {
  const { local, from, command } = facts
  const lists = (a: RunningPeer, b: RunningPeer) => a.members.some(({ id }) => id === b.memberId)
  const rival = live.find((peer) => peer !== first && !(lists(first, peer) && lists(peer, first)))
  if (rival !== undefined) {
    return stop('reject', `members ${first.name} and ${rival.name} run as separate clusters`, [
      'stop every member of the cluster that you give up, and run this command again',
    ])
  }
  if (from !== undefined && from !== 'cluster') {
    return stop(
      'reject',
      `a cluster is running at ${first.url}, and this would make a second one`,
      [
        `to join it: ${command}`,
        'to replace its data, stop every member and run this command again',
      ],
    )
  }
  const listed = local.kind === 'data' && mayRestart(facts) ? findListed(local, live) : undefined
  if (listed !== undefined && isAt(listed, facts.peerUrls)) {
    return stop('nothing', 'the cluster is running, and this member still belongs to it')
  }
  if (listed !== undefined && from === undefined) {
    return stop(
      'choose',
      `the cluster is running, and knows this member at ${listed.peerUrls.join(', ')}`,
      [
        'if that address still leads here, start the member',
        `to rejoin at ${facts.peerUrls.join(', ')}: ${command} --from cluster`,
      ],
    )
  }
  return planJoin(facts, {
    ...first,
    peerUrls: live.map(({ url }) => url),
    histories: live.flatMap(({ history }) => history ?? []),
    seeding: live.find(({ seeding }) => seeding)?.seeding ?? facts.backup?.claim,
  })
}

/** A start drops a preparation only if that has left the data as it was. */
function mayRestart({ prepared }: RecoveryFacts): boolean {
  return (
    prepared === undefined ||
    (prepared.kind === 'seed' && prepared.isReady && prepared.stage === 'prepared')
  )
}

/** This member's entry in a running cluster that can simply catch it up. */
function findListed(
  { memberId, history: own, isRemoved }: LocalData,
  live: readonly RunningPeer[],
): ArchivedMember | undefined {
  if (isRemoved || own.isForked) return undefined
  return live
    .filter(({ clusterId, seeding }) => clusterId === own.clusterId && !seeding?.isPending)
    .filter(
      ({ history }) => !history || (isRelated(history, own) && !mayBeRecoveredSince(own, history)),
    )
    .flatMap(({ members }) => members)
    .find(({ id }) => id === memberId)
}

function planJoin(facts: RecoveryFacts, cluster: Cluster): RecoveryPlan {
  const { local, from, command } = facts
  const { name, peerUrls, clusterId, histories, seeding } = cluster
  const reason = seeding?.isPending
    ? `member ${name} was chosen to start it`
    : 'it is already running'
  const next = seeding?.isPending ? [`start member ${name}, if you have not yet`] : []
  const join = { action: 'join', peerUrls, clusterId, reason, next } as const
  if (local.kind !== 'data') return { ...join, givesUp: damageLosses(facts) }
  const own = local.history
  const source = seeding && { clusterId, origins: [], memberIds: [], end: seeding.position }
  const hasWrites = [...histories, ...(source ? [source] : [])].some((each) =>
    hasWritesOf(each, own),
  )
  const givesUp = [
    ...(hasWrites ? [] : [writesOf('the local data', own)]),
    ...(own.hasTopics ? [recordsOf('the local data')] : []),
  ]
  // The operator's choice says nothing about what was written after that recovery.
  const isLater =
    source && mayBeRecoveredSince(own, source) && histories.some((each) => isRelated(each, own))
  // Only a moment or a snapshot, which has no log position, gives up writes that nobody has seen.
  const isGivenUp = seeding?.isDeliberate && seeding.position.index === 0
  const isAccepted = from === 'cluster' || (isGivenUp && clusterId === own.clusterId && !isLater)
  if (givesUp.length === 0 || isAccepted) return { ...join, givesUp }
  return stop(
    'choose',
    `this member may have ${hasWrites ? 'topic records' : 'writes'} that the cluster of member ${name} lacks`,
    [
      `to join it, and set the local data aside: ${command} --from cluster`,
      `to keep the local data instead, stop every member and run: ${command} --from local`,
    ],
  )
}

/** A second run must not undo what the operator chose in the first. */
function planRepeated(facts: RecoveryFacts): RecoveryPlan | undefined {
  const { prepared, backup, command } = facts
  const claim = backup?.claim
  if (prepared?.kind === 'join' && !prepared.isReady) {
    const { peerUrls, clusterId } = prepared
    return {
      action: 'join',
      peerUrls,
      clusterId,
      reason: 'an earlier run was interrupted',
      givesUp: [],
      next: [],
    }
  }
  if (prepared?.kind === 'join') {
    return stop(
      'nothing',
      `this member is already prepared to join the cluster at ${prepared.peerUrls.join(', ')}`,
      [
        `start that cluster, or if it is lost, name a source: ${command} --from ${backup ? 'backup' : 'FILE'}`,
      ],
    )
  }
  const seed = prepared?.kind === 'seed' ? prepared : undefined
  const holdsClaim = claim?.isPending ? claim.id === seed?.id : !seed?.isClaimed
  if (seed?.isReady && holdsClaim) {
    return stop('nothing', 'this member is already prepared to start the recovered cluster')
  }
  if (!seed?.isDeliberate && !(claim?.isPending && claim.isDeliberate)) return undefined
  return stop('choose', 'an unfinished recovery of this member named its source', [
    'to finish it, repeat its --from or --to',
    ...choices(facts),
  ])
}

function planNamed(facts: RecoveryFacts, from: SourceKind): RecoveryPlan {
  const { named } = facts
  const copies = copiesOf(facts)
  if (named !== undefined) {
    const givesUp = [
      `every write after ${describeEnd(named)}`,
      ...recordLosses(facts, named.kind, named.hasRecords),
      ...claimLosses(facts),
    ]
    return {
      action: 'seed',
      source: from,
      position: named.position,
      reason: 'you named it',
      givesUp,
      next: [],
    }
  }
  const copy = copies.find(({ kind }) => kind === from)
  if (copy !== undefined) return seedFrom(facts, copy, 'you named it')
  return stop(
    'reject',
    `there is no usable ${from === 'local' ? 'local data' : 'continuous backup'}`,
    choices(facts),
  )
}

function planUnnamed(facts: RecoveryFacts): RecoveryPlan {
  const { local, backup } = facts
  if (needsOnlyStart(facts))
    return stop('nothing', 'the cluster has a quorum once this member starts')
  const choose = (reason: string, ...first: string[]) =>
    stop('choose', reason, [...first, ...choices(facts)])
  if (backup?.kind === 'unreachable') {
    return choose(
      'the backup is unreachable, and may have later writes',
      'make it reachable, and run this command again',
    )
  }
  if (backup?.kind === 'locked') {
    return choose(
      "the backup does not match this member's keys, and may have later writes",
      'correct --backup-key-file, and run this command again',
    )
  }
  if (backup?.kind === 'unusable') {
    return choose(
      "the backup's latest state cannot be restored",
      `to find a --timeline or --to that can: metastore snapshot list ${shellWord(backup.location)}${keyFlag(facts)}`,
    )
  }
  const old = runningPeers(facts).find(({ history }) => history === undefined)
  if (old !== undefined) {
    return choose(
      `member ${old.name} runs an earlier release, which does not report its last write`,
      `to see it, stop member ${old.name} and run there, with its settings: metastore recover --dry-run`,
    )
  }
  const copies = copiesOf(facts)
  if (copies.length === 0) {
    if (backup?.snapshot) return choose('the backup has only snapshots')
    return stop('reject', 'no usable data was found', [
      'if another machine has data, recover and start that member first',
      ...choices(facts),
    ])
  }
  const hasTopics = copies.some(({ history }) => history.hasTopics)
  const complete = copies.filter((copy) =>
    copies.every((other) => hasWritesOf(copy.history, other.history)),
  )
  const best = complete.find(({ history }) => history.hasTopics || !hasTopics)
  if (best === undefined) {
    return choose(
      complete[0]
        ? `${complete[0].label} has the latest writes, but may lack topic records`
        : 'each source may have writes that another lacks',
    )
  }
  if (hasNewerSnapshot(facts, best)) {
    return choose(`a snapshot is newer than ${best.label}`)
  }
  if (best.kind === 'peer') {
    return stop('begin-elsewhere', `${best.label} has data that this member lacks`, [
      `on the machine of ${best.label}: stop it, run metastore recover, and start it`,
      'run this command again',
    ])
  }
  if (best.kind === 'local' && local.kind === 'data' && local.isRemoved) {
    return choose(
      'this member was removed, so its cluster went on without it',
      'to rejoin, start that cluster and run this command again',
    )
  }
  return seedFrom(facts, best, 'it has every write that was found')
}

function hasNewerSnapshot({ backup }: RecoveryFacts, { history: { end } }: Copy): boolean {
  const { revision = 0, dateMs = 0 } = backup?.snapshot ?? {}
  return revision > end.revision && dateMs > end.timeMs
}

function needsOnlyStart(facts: RecoveryFacts): boolean {
  const { local, backup, peerUrls } = facts
  if (facts.prepared !== undefined) return false
  if (local.kind !== 'data' || local.isRemoved || local.history.isForked) return false
  const peers = runningPeers(facts).filter((peer) => findListed(local, [peer]))
  const own = peerUrls.map((url) => ({ url, memberId: local.memberId }))
  if (!hasQuorum(local.members, [...own, ...peers])) return false
  // A quorum that came back empty, or from old disks, lacks what was archived.
  return (
    backup?.kind !== 'data' ||
    [local, ...peers].some(({ history }) => !history || hasWritesOf(history, backup.history))
  )
}

function hasQuorum(
  members: readonly ArchivedMember[],
  present: readonly Pick<RunningPeer, 'url' | 'memberId'>[],
): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner)
  const found = voters.filter((voter) =>
    present.some(({ url, memberId }) => memberId === voter.id && isAt(voter, [url])),
  )
  return 2 * found.length > voters.length
}

function seesRunning({ members, memberId }: RunningPeer, name: string): boolean {
  return members.some((each) => each.name === name && (each.isConnected || each.id === memberId))
}

/** In order of preference: a member's data keeps its revisions, history and topic records. */
function copiesOf(facts: RecoveryFacts): Copy[] {
  const { local, backup } = facts
  const copies: Copy[] = []
  if (local.kind === 'data')
    copies.push({ kind: 'local', label: 'the local data', history: local.history })
  for (const { name, history } of runningPeers(facts)) {
    if (history) copies.push({ kind: 'peer', label: `member ${name}`, history })
  }
  if (backup?.kind === 'data')
    copies.push({ kind: 'backup', label: 'the backup', history: backup.history })
  return copies
}

function seedFrom(facts: RecoveryFacts, chosen: Copy, reason: string): RecoveryPlan {
  const { local, backup, peers, name } = facts
  if (
    chosen.kind === 'local' &&
    local.kind === 'data' &&
    local.members.every(({ id }) => id !== local.memberId)
  ) {
    return stop('reject', 'the local log does not list this member, so it cannot start a cluster', [
      'recover another member first, or name a backup or snapshot with --from',
    ])
  }
  const givesUp = damageLosses(facts)
  for (const { label, history } of copiesOf(facts)) {
    if (!hasWritesOf(chosen.history, history)) givesUp.push(writesOf(label, history))
    if (chosen.kind === 'local' && history.hasTopics && history !== chosen.history)
      givesUp.push(recordsOf(label))
  }
  if (hasNewerSnapshot(facts, chosen)) givesUp.push('the later writes in the newest snapshot')
  if (backup && 'problem' in backup) givesUp.push('any later writes in the backup')
  if (chosen.kind === 'backup') givesUp.push(...recordLosses(facts, 'backup', backup?.hasRecords))
  givesUp.push(...claimLosses(facts))
  const unread = peers.filter((peer) =>
    peer.kind === 'data' ? !peer.history : peer.kind === 'unreachable' && peer.name !== name,
  )
  const names = [...new Set(unread.map((peer) => peer.name))].join(', ')
  if (names !== '') {
    givesUp.push(
      `any later writes on ${names}. If members are merely stopped, start them instead: that loses nothing`,
    )
  }
  const source = chosen.kind === 'local' ? 'local' : 'backup'
  return { action: 'seed', source, position: chosen.history.end, reason, givesUp, next: [] }
}

function choices(facts: RecoveryFacts): string[] {
  const { command, backup } = facts
  const lines = copiesOf(facts).map(({ kind, label }) =>
    kind === 'peer'
      ? `to keep the data of ${label}, stop it and run there, with its settings: metastore recover --from local`
      : `to keep ${label}: ${command} --from ${kind}`,
  )
  if (backup?.snapshot)
    lines.push(
      `to restore the newest snapshot: ${command} --from ${shellWord(backup.snapshot.location)}`,
    )
  return lines.length > 0
    ? lines
    : ['to restore a snapshot file or another backup, name it with --from']
}

function keyFlag({ keyFile }: RecoveryFacts): string {
  return keyFile === undefined ? '' : ` --backup-key-file ${shellWord(keyFile)}`
}

function rehearsal(facts: RecoveryFacts): string {
  const { backup } = facts
  const source = backup?.kind === 'data' ? `--from ${shellWord(backup.location)}` : 'FILE'
  return `to rehearse, restore a separate copy: metastore snapshot restore ${source}${keyFlag(facts)} --data-dir rehearsal`
}

function describeEnd({ point, position }: NamedSource): string {
  if (point.kind === 'time') return new Date(point.timeMs).toISOString()
  return point.kind === 'revision' ? `revision ${point.revision}` : describePosition(position)
}

function recordLosses(facts: RecoveryFacts, source: SourceKind, hasRecords = false): string[] {
  if (!copiesOf(facts).some(({ history }) => history.hasTopics)) return []
  return [
    hasRecords
      ? 'the topic records since the last restored snapshot that includes records'
      : `all topic records: the ${source} has none, so every partition starts empty`,
  ]
}

function claimLosses({ backup, name }: RecoveryFacts): string[] {
  const claim = backup?.claim
  if (!claim?.isPending || claim.name === name) return []
  return [
    `the recovery that member ${claim.name} began. To join that instead, omit --from and --to`,
  ]
}

function damageLosses({ local }: RecoveryFacts): string[] {
  return local.kind === 'damaged' ? ['any writes that only the damaged local data has'] : []
}

function writesOf(label: string, { end }: History): string {
  return `the writes that only ${label} has, up to ${describePosition(end)}`
}

function recordsOf(label: string): string {
  return `any topic records that only ${label} has`
}

function stop(action: Inaction, reason: string, next: readonly string[] = []): RecoveryPlan {
  return { action, reason, givesUp: [], next }
}
