// What a seed's source does to access, and what `--keep-access` keeps instead. It is pure.

import { type History, isReplaced, newUrlOf } from '../../../archive/format/index.js'
import type { AuthContents } from '../../../store/mvcc/index.js'
import { hasTurnedAuthOff } from '../ancestry/auth-off.js'
import { hasWritesOf, isGivenUp } from '../ancestry/compare.js'
import { isRelated } from '../ancestry/infer.js'
import { compareAccess, describeChanges, listNames } from './access-changes.js'
import { copiesOf } from './copies.js'
import type { Contents, RecoveryFacts } from './facts.js'
import { type RecoveryPlan, type SeedPlan, stop } from './plan.js'

/** The users and roles of one copy of the data. */
export interface AccessState {
  readonly label: string
  readonly auth: AuthContents
  readonly revision: number
  /** A snapshot has none. */
  readonly history?: History | undefined
  /** Unset if it is only a record of users and roles. */
  readonly contents?: Contents | undefined
}

export interface AccessFacts {
  /** Undefined if it is unreadable, or if there is nothing to compare it with. */
  readonly source: AccessState | undefined
  readonly others: readonly AccessState[]
  /** What could not be read, and why. */
  readonly unread: readonly string[]
  /** Whether the source is where a continuous backup ends. */
  readonly isAtEnd: boolean
}

/** A token is valid from its auth revision on, and a copy that was not read may have issued later ones. */
const authRaise = 1_000_000

export function planAccess(
  facts: RecoveryFacts,
  plan: SeedPlan,
  found: AccessFacts,
  keepsAccess: boolean,
): RecoveryPlan {
  const { source, others } = found
  const newest = newestOf(source, others)
  const unread = [...found.unread, ...unreadCopies(facts, plan, [source, ...others])]
  const unknown = unread.map((each) => `not compared: ${each}`)
  const access = { comparedWith: newest?.label, unread, turnsAuthOff: false }
  const without = "to accept the source's users, roles and authentication state, omit --keep-access"
  if (newest === undefined) {
    if (keepsAccess && (unread.length > 0 || !isNewest(facts, plan, found))) {
      return stop('reject', '--keep-access found no newer users and roles to keep', [
        ...unread.map((each) => `check ${each}`),
        'run this command on a machine that has newer data, or that reaches a newer backup',
        without,
      ])
    }
    const notes = [
      keepsAccess
        ? 'nothing newer than the source was found, so its users, roles and passwords are kept'
        : 'nothing newer than the source could be read, so later changes to users and roles may be undone, and cannot be listed',
      ...(source?.auth.isEnabled === false ? ['the source has authentication off'] : []),
      ...unknown,
    ]
    return { ...plan, access: { ...access, notes } }
  }
  // The source's ancestry may lack an earlier recovery whose effect nobody has confirmed yet.
  const wasOn = newest.auth.isEnabled || hasTurnedAuthOff(newest.history?.ancestry ?? [])
  const changes = source && compareAccess(newest.auth, source.auth)
  const doubt = source && doubtAbout(newest, source)
  if (!keepsAccess) {
    const lines = changes ? describeChanges(changes) : ['any users, passwords and roles may revert']
    const advice = changes?.widens === false ? [] : 'to keep the newest access, add --keep-access'
    const notes = [
      ...(lines.length > 0 ? lines : ['no user, password or permission differs']),
      ...unknown,
      ...[doubt ?? advice].flat(),
    ]
    const turnsAuthOff = wasOn && source?.auth.isEnabled === false
    return { ...plan, access: { ...access, changes, notes, turnsAuthOff } }
  }
  if (source === undefined) {
    const checks = unread.map((each) => `check ${each}`)
    return stop('reject', '--keep-access cannot tell whether the source is the newer state', checks)
  }
  if (doubt !== undefined) return stop('reject', doubt, [without])
  const highest = Math.max(...[source, ...others].map((each) => each.auth.revision))
  const droppedUsers = changes?.returningUsers ?? []
  const notes = [
    'its users, roles and passwords are kept, and clients log in again',
    `authentication stays ${newest.auth.isEnabled ? 'on' : 'off'}`,
    ...listNames('users that only the source has are dropped', droppedUsers),
    ...unknown,
  ]
  return {
    ...plan,
    access: { ...access, notes, droppedUsers, turnsAuthOff: wasOn && !newest.auth.isEnabled },
    keptAccess: { ...newest.auth, revision: highest + authRaise },
  }
}

/**
 * Every change that widens access raises the auth revision. A state that is wider than the source without a
 * higher one therefore does not descend from it, and may predate a removal.
 */
function doubtAbout(newest: AccessState, source: AccessState): string | undefined {
  if (hasLaterAuth(newest, source) || !compareAccess(source.auth, newest.auth).widens)
    return undefined
  const turnsOff = source.auth.isEnabled && !newest.auth.isEnabled
  const effect = turnsOff ? 'turn authentication off' : 'widen access'
  return `--keep-access would ${effect}, because ${newest.label} may be older than the source`
}

/** `--keep-access` must not pass for a recovery that an earlier run has prepared without it. */
export function rejectIfUnkept({ prepared }: RecoveryFacts, plan: RecoveryPlan): RecoveryPlan {
  const isPrepared = plan.action === 'nothing' && plan.start === 'seed'
  if (!isPrepared || prepared?.kind !== 'seed' || !prepared.isDeliberate || prepared.access)
    return plan
  return stop('choose', "this member is already prepared to start with its source's access", [
    'repeat its --from or --to, with --keep-access',
  ])
}

/** Whether `later` is known to have gone through every change of `earlier`, or to have replaced it. */
export function descendsFrom(later: History, earlier: History): boolean {
  // A cluster that has no keys can still have users.
  const isComparable = isRelated(later, earlier) || earlier.end.revision > 1
  return (isComparable && hasWritesOf(later, earlier)) || isGivenUp(later.ancestry, earlier)
}

function follows(later: AccessState, earlier: AccessState): boolean {
  if (later.history && earlier.history) {
    if (descendsFrom(later.history, earlier.history)) return true
    if (isRelated(later.history, earlier.history) || descendsFrom(earlier.history, later.history))
      return false
  }
  // A restore can lower the auth revision, but always raises the revision.
  if (earlier.history === undefined && later.revision > earlier.revision) return true
  return later.revision >= earlier.revision && !hasLaterAuth(earlier, later)
}

/** Enabling authentication is the one change that keeps the auth revision. */
function hasLaterAuth({ auth: a }: AccessState, { auth: b }: AccessState): boolean {
  return a.revision === b.revision ? a.isEnabled && !b.isEnabled : a.revision > b.revision
}

/** Of states that have diverged, one that requires a login counts, and then the one that got further. */
function newestOf(
  source: AccessState | undefined,
  others: readonly AccessState[],
): AccessState | undefined {
  const newer = others.filter((each) => source === undefined || !follows(source, each))
  const rank = (a: AccessState, b: AccessState) =>
    Number(b.auth.isEnabled) - Number(a.auth.isEnabled) ||
    b.revision - a.revision ||
    b.auth.revision - a.auth.revision
  const isOutdated = (state: AccessState) =>
    newer.some(
      (each) =>
        (follows(each, state) && !follows(state, each)) ||
        (state.history && isReplaced(state.history, each.history?.ancestry ?? [])),
    )
  return newer.sort((a, b) => Number(isOutdated(a)) - Number(isOutdated(b)) || rank(a, b))[0]
}

/** Whether anything shows that the source is the cluster's last state, and not merely the last one found. */
function isNewest({ local }: RecoveryFacts, plan: SeedPlan, found: AccessFacts): boolean {
  const { source, others, isAtEnd } = found
  if (isAtEnd) return true
  if (plan.source === 'local' && local.kind === 'data' && local.members.length === 1) return true
  return source !== undefined && others.some((each) => each.history && follows(each, source))
}

/** Other machines tell how far their data goes, but never their users. */
function unreadCopies(
  facts: RecoveryFacts,
  plan: SeedPlan,
  states: readonly (AccessState | undefined)[],
): string[] {
  const { local, backup } = facts
  const known = states.flatMap((each) => each?.history ?? [])
  if (plan.source === 'backup' && !facts.named && backup?.kind === 'data')
    known.push(backup.history)
  const ahead = copiesOf(facts)
    .filter(({ kind }) => kind === 'peer' || kind === 'offer')
    .filter(({ history }) => !known.some((each) => hasWritesOf(each, history)))
  const moved = facts.named?.abandoned ?? backup?.abandoned
  return [
    ...(moved ? [`the backup at ${newUrlOf(moved)}, which has replaced the abandoned one`] : []),
    ...(local.kind === 'damaged' ? ['the local data, which is damaged'] : []),
    ...(backup?.kind === 'unreachable' || backup?.kind === 'locked'
      ? [`the backup, which is ${backup.kind}`]
      : []),
    ...ahead.map(({ label }) => `${label}, which may have later changes`),
  ]
}
