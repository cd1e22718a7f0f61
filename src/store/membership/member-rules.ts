import { excerpt, quote } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { clusterIdOf, toHexId } from '../../base/ids.js'
import { majorityOf } from '../../base/majority.js'
import { parseSocketUrl } from '../../base/network/socket-url.js'
import { parseUrl } from '../../base/network/url.js'
import { ancestryRecordId } from './ancestry-record.js'
import { bootstrapRecordId } from './bootstrap-record.js'
import type { MemberInfo } from './members.js'

/** What a readmitted learner replaces. No member has this ID, so every release promotes the learner. */
export const removedMemberId = 2n ** 64n - 1n

export function isReadmitted({ replaces }: MemberInfo): boolean {
  return replaces === removedMemberId
}

/** The leader's view of the cluster, used to validate a membership change. */
export interface ClusterCondition {
  readonly members: readonly MemberInfo[]
  /** Members in contact with the leader, including the leader itself. */
  readonly active: ReadonlySet<bigint>
  /** Members that have nearly caught up with the leader's log. */
  readonly inSync: ReadonlySet<bigint>
}

export interface MemberLimits {
  /** Does not count learners that are replacing a member. */
  readonly maxLearners: number
  /** Whether to reject changes that could cause quorum loss (etcd's `--strict-reconfig-check`). */
  readonly strict: boolean
  /** Whether learners are promoted automatically once they have caught up. */
  readonly autoPromote: boolean
}

/** @throws MetastoreError `configuration-invalid` */
export function requireUnreserved(id: bigint): void {
  if (id === bootstrapRecordId || id === ancestryRecordId || id === removedMemberId) {
    throw new MetastoreError('configuration-invalid', `member ID ${toHexId(id)} is reserved`)
  }
}

/** @throws MetastoreError as {@link Cluster.addMember} */
export function requireAddable(
  condition: ClusterCondition,
  added: Pick<MemberInfo, 'peerUrls' | 'isLearner'>,
  { maxLearners, strict }: Pick<MemberLimits, 'maxLearners' | 'strict'>,
): void {
  const { members, active } = condition
  const voters = members.filter(({ isLearner }) => !isLearner)
  // Learners do not count toward quorum, so one can be added to replace a member that is down.
  if (strict && !added.isLearner && voters.length > 1) {
    const quorum = majorityOf(voters.length + 1)
    if (voters.filter(isStarted).length < quorum) throw tooFewStarted()
    if (countActive(voters, active) < quorum) throw new MetastoreError('unhealthy-cluster')
  }
  requireFreeUrls(members, added.peerUrls)
  const standbys = members.filter(({ isLearner, replaces }) => isLearner && replaces === undefined)
  if (added.isLearner && standbys.length >= maxLearners) {
    throw new MetastoreError('too-many-learners')
  }
}

/**
 * Returns the member to be replaced.
 * @throws MetastoreError `member-not-found`, `member-runs`, or `member-name-exists` if the name is
 * ambiguous
 */
export function requireReplaceable(
  { members, active }: Pick<ClusterCondition, 'members' | 'active'>,
  name: string,
): MemberInfo {
  const [replaced, other] = members.filter(
    (member) => member.name === name && member.replaces === undefined,
  )
  if (replaced === undefined) {
    throw new MetastoreError('member-not-found', `no member is named ${quote(name)}`)
  }
  if (other !== undefined) {
    const both = `members ${toHexId(replaced.id)} and ${toHexId(other.id)}`
    const message = `${both} are both named ${quote(name)}: remove the lost one by ID, then add a new member`
    throw new MetastoreError('member-name-exists', message)
  }
  if (active.has(replaced.id)) {
    throw new MetastoreError(
      'member-runs',
      `member ${excerpt(name)} is still running and cannot be replaced`,
    )
  }
  return replaced
}

/** How many learners can be on their way to a promotion before no more are readmitted. */
const maxReadmitted = 8

/**
 * Returns the earlier attempts at these URLs, which have lost their data before their promotion.
 * @throws MetastoreError `peer-url-exists`, `too-many-learners`
 */
export function requireReadmittable(
  { members, active }: Pick<ClusterCondition, 'members' | 'active'>,
  urls: readonly string[],
): MemberInfo[] {
  const joining = members.filter(({ replaces }) => replaces !== undefined)
  const earlier = joining.filter(
    ({ id, peerUrls }) => !active.has(id) && peerUrls.some((url) => urls.includes(url)),
  )
  requireFreeUrls(
    members.filter((member) => !earlier.includes(member)),
    urls,
  )
  if (joining.length - earlier.length >= maxReadmitted)
    throw new MetastoreError('too-many-learners')
  return earlier
}

/**
 * A request for a replacement can reach the leader after its sender has timed out or restarted, and
 * has joined through a later request. Executing it would remove that new member. `membershipId` is
 * the {@link clusterIdOf} the members that the sender saw, or 0 for no condition.
 * @throws MetastoreError `unhealthy-cluster`
 */
export function requireUnchanged(members: readonly MemberInfo[], membershipId: bigint): void {
  if (membershipId === 0n || membershipId === clusterIdOf(members.map(({ id }) => id))) return
  const message = 'the membership has changed since the replacement was requested; try again'
  throw new MetastoreError('unhealthy-cluster', message)
}

/**
 * A joining member may share its name only with a member that it supersedes: the one at its URLs,
 * the one it replaces, or an earlier replacement for that one.
 * @throws MetastoreError `member-name-exists`
 */
export function requireFreeName(
  members: readonly MemberInfo[],
  {
    name,
    peerUrls,
    replaces,
  }: Pick<MemberInfo, 'name' | 'peerUrls'> & { readonly replaces: string },
): void {
  if (name === '' || name === replaces) return
  const replaced = members.filter((member) => member.name === replaces)
  for (const member of members.filter((each) => each.name === name)) {
    if (member.peerUrls.some((url) => peerUrls.includes(url))) continue
    if (replaced.some(({ id }) => id === member.replaces)) continue
    const message = `member ${toHexId(member.id)} is already named ${quote(name)}: choose a different --name`
    throw new MetastoreError('member-name-exists', message)
  }
}

/** @throws MetastoreError as {@link Cluster.removeMember} */
export function requireRemovable(
  { members, active }: ClusterCondition,
  id: bigint,
  { strict }: Pick<MemberLimits, 'strict'>,
): void {
  const removed = requireMember(members, id)
  if (removed.isLearner) return
  const left = members.filter((member) => !member.isLearner && member.id !== id)
  if (left.length === 0) throw tooFewStarted()
  if (!strict) return
  const quorum = majorityOf(left.length)
  if (left.filter(isStarted).length < quorum) throw tooFewStarted()
  if (active.has(id) && countActive(left, active) < quorum) {
    throw new MetastoreError('unhealthy-cluster')
  }
}

/** @throws MetastoreError as {@link Cluster.updateMember} */
export function requireMovable(
  { members }: Pick<ClusterCondition, 'members'>,
  id: bigint,
  peerUrls: readonly string[],
): void {
  requireMember(members, id)
  requireFreeUrls(
    members.filter((member) => member.id !== id),
    peerUrls,
  )
}

/** @throws MetastoreError as {@link Cluster.promoteMember} */
export function requirePromotable(
  { members, inSync }: ClusterCondition,
  id: bigint,
  { strict }: Pick<MemberLimits, 'strict'>,
): void {
  if (!requireMember(members, id).isLearner) throw new MetastoreError('not-a-learner')
  if (!inSync.has(id)) throw new MetastoreError('learner-not-ready')
  const voters = members.filter(({ isLearner }) => !isLearner)
  const started = voters.filter(isStarted).length + 1
  if (strict && started < majorityOf(voters.length + 1)) throw tooFewStarted()
}

/**
 * Returns the next learner to promote or swap in automatically, if any, and the member it replaces.
 */
export function planHealing(
  condition: ClusterCondition,
  leaderId: bigint,
  limits: Pick<MemberLimits, 'strict' | 'autoPromote'>,
): { readonly learner: MemberInfo; readonly replaced: MemberInfo | undefined } | undefined {
  for (const learner of condition.members) {
    if (!learner.isLearner || !condition.inSync.has(learner.id) || !isStarted(learner)) continue
    const replaced = condition.members.find(({ id }) => id === learner.replaces)
    if (replaced !== undefined && replaced.id !== leaderId) {
      if (isDispensable(condition, replaced.id)) return { learner, replaced }
      continue
    }
    if (learner.replaces === undefined && !limits.autoPromote) continue
    if (isPromotable(condition, learner.id, limits)) return { learner, replaced: undefined }
  }
  return undefined
}

/**
 * Whether the voters have a quorum without this member. Replacing it requires that: its messages
 * are ignored once joint consensus begins, and leaving joint consensus needs a majority of the old
 * voters.
 */
export function isDispensable({ members, active }: ClusterCondition, id: bigint): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner)
  const others = voters.filter((voter) => voter.id !== id)
  return countActive(others, active) >= majorityOf(voters.length)
}

function isPromotable(...check: Parameters<typeof requirePromotable>): boolean {
  try {
    requirePromotable(...check)
    return true
  } catch {
    return false
  }
}

/** @throws MetastoreError `member-not-found` */
export function requireMember(members: readonly MemberInfo[], id: bigint): MemberInfo {
  const member = members.find((each) => each.id === id)
  if (member === undefined) throw new MetastoreError('member-not-found')
  return member
}

const peerUrlFormat = /^https?:\/\/(?:\[[0-9a-f:.]+\]|[^\s/:?#@[\]]+):\d{1,5}$/i

/**
 * Validates and sorts the peer URLs of a new member.
 * @throws MetastoreError `member-urls-invalid` if the list is empty, or an HTTP URL has no port or
 * has a path
 */
export function checkedPeerUrls(urls: readonly string[]): string[] {
  const trimmed = urls.map((url) => url.trim())
  const valid = trimmed.every(
    (url) =>
      (peerUrlFormat.test(url) && parseUrl(url) !== undefined) || parseSocketUrl(url) !== undefined,
  )
  if (trimmed.length === 0 || !valid) throw new MetastoreError('member-urls-invalid')
  return trimmed.sort()
}

/** @throws MetastoreError `peer-url-exists` */
export function requireFreeUrls(others: readonly MemberInfo[], urls: readonly string[]): void {
  const taken = new Set(others.flatMap(({ peerUrls }) => peerUrls))
  if (urls.some((url) => taken.has(url))) throw new MetastoreError('peer-url-exists')
}

/** A member publishes its name when it starts for the first time. */
function isStarted({ name }: MemberInfo): boolean {
  return name !== ''
}

function countActive(members: readonly MemberInfo[], active: ReadonlySet<bigint>): number {
  return members.filter(({ id }) => active.has(id)).length
}

function tooFewStarted(): MetastoreError {
  return new MetastoreError('too-few-started-members')
}
