// Which users and roles a restore serves: the newest that can be read, or its source's. It is pure.

import { type History, isReplaced, newUrlOf } from '../../../archive/format/index.js'
import type { AuthContents } from '../../../store/mvcc/index.js'
import { hasWritesOf, isGivenUp, isLaterAuth, sharesAncestor } from '../ancestry/compare.js'
import { isRelated, mayOverlap } from '../ancestry/infer.js'
import { compareAccess, describeChanges, listNames } from './access-changes.js'
import { copiesOf } from './copies.js'
import type { Contents, RecoveryFacts } from './facts.js'
import { type AccessReport, type RecoveryPlan, type SeedPlan, stop } from './plan.js'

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
  /** Those of `unread` that are not damaged, and that a key, a permission or a retry may open. */
  readonly blocked: readonly string[]
  /** Whether the source is where a continuous backup ends. */
  readonly isAtEnd: boolean
}

/** A token is valid from its auth revision on, and a copy that was not read may have issued later ones. */
const authRaise = 1_000_000

export const takeSource =
  "to accept the source's users, passwords and authentication state, add --keep-access=false"

export type AccessChoice =
  | { readonly access: AccessReport; readonly keptAccess?: AuthContents }
  | { readonly doubt: string; readonly next: readonly string[] }

export function planAccess(
  facts: RecoveryFacts,
  plan: SeedPlan,
  found: AccessFacts,
  keepsAccess: boolean,
): RecoveryPlan {
  const blocked = blockedBackups(facts)
  const ahead = copiesAhead(facts, plan, [found.source, ...found.others])
  const damaged = facts.local.kind === 'damaged' ? ['the local data, which is damaged'] : []
  const { prepared } = facts
  // The run that stored the claim could read the backup, and has made this choice already.
  const wasCompared =
    prepared?.kind === 'seed' && prepared.isClaimed && prepared.source === plan.source
  const choice = chooseAccess(
    {
      ...found,
      unread: [...found.unread, ...blocked, ...damaged, ...ahead],
      // The end of a backup is at most moments behind the machines that wrote it.
      blocked: [...found.blocked, ...(wasCompared ? [] : blocked), ...(found.isAtEnd ? [] : ahead)],
    },
    keepsAccess,
  )
  return 'doubt' in choice ? stop('reject', choice.doubt, choice.next) : { ...plan, ...choice }
}

export function chooseAccess(found: AccessFacts, keepsAccess: boolean): AccessChoice {
  const { source, others, unread } = found
  // A cluster that came back empty has not decided to do without a login.
  const skipsBlank = keepsAccess && source?.auth.isEnabled
  const newest = newestOf(
    source,
    others
      .filter((each) => !(skipsBlank && isBlank(each, source)))
      .filter((each) => each.auth.isEnabled || !isEarlierCluster(each, source)),
  )
  const unknown = unread.map((each) => `not compared: ${each}`)
  const access = { comparedWith: newest?.label, unread }
  if (newest === undefined) {
    if (keepsAccess && found.blocked.length > 0 && source?.auth.users.length) {
      const doubt = 'users may have been removed or changed in a copy that cannot be read here'
      const elsewhere = 'to keep the newest access, run this command where that copy is readable'
      return { doubt, next: [...checksOf(found.blocked), elsewhere, takeSource] }
    }
    const notes = [
      'nothing newer than the source could be read, so its users, roles and passwords apply',
      ...(source?.auth.isEnabled === false ? ['the source has authentication off'] : []),
      ...unknown,
    ]
    return { access: { ...access, notes } }
  }
  const changes = source && compareAccess(newest.auth, source.auth)
  if (!keepsAccess || isBlank(newest, source)) {
    const lines = changes ? describeChanges(changes) : ['any users, passwords and roles may revert']
    const notes = [
      ...(lines.length > 0 ? lines : ['no user, password or permission differs']),
      ...unknown,
    ]
    return { access: { ...access, changes, notes } }
  }
  if (source === undefined) {
    const doubt = `the source cannot be read, so its access cannot be compared with ${newest.label}`
    return { doubt, next: [...checksOf(unread), takeSource] }
  }
  const doubt = doubtAbout(newest, source)
  if (doubt !== undefined)
    return {
      doubt,
      next: [`to keep that access with its data, recover from ${newest.label}`, takeSource],
    }
  const highest = Math.max(...[source, ...others].map((each) => each.auth.revision))
  const droppedUsers = changes?.returningUsers ?? []
  const notes = [
    'its users, roles and passwords are kept, and clients log in again',
    `authentication stays ${newest.auth.isEnabled ? 'on' : 'off'}`,
    ...listNames('users that only the source has are dropped', droppedUsers),
    ...unknown,
    ...(changes && describeChanges(changes).length > 0 ? [takeSource] : []),
  ]
  return {
    access: { ...access, notes, droppedUsers },
    keptAccess: { ...newest.auth, revision: highest + authRaise },
  }
}

function checksOf(copies: readonly string[]): string[] {
  return copies.map((each) => `check ${each}`)
}

/** Whether it has no users, and nothing shows that it has removed those of the source. */
function isBlank(state: AccessState, source: AccessState | undefined): boolean {
  return state.auth.users.length === 0 && !(source && isLaterAuth(state.auth, source.auth))
}

/** Whether it is of another cluster, whose writes end before the source's. Their auth revisions do not compare. */
function isEarlierCluster({ history }: AccessState, source: AccessState | undefined): boolean {
  const own = source?.history
  if (history === undefined || own === undefined) return false
  const isKin = sharesAncestor(history, own) || descendsFrom(history, own)
  return !isKin && history.end.timeMs < own.end.timeMs
}

/**
 * Every change that widens access raises the auth revision. A state that is wider than the source without a
 * higher one therefore does not descend from it, and may predate a removal.
 */
function doubtAbout(newest: AccessState, source: AccessState): string | undefined {
  const turnsOff = source.auth.isEnabled && !newest.auth.isEnabled
  const effect = turnsOff ? 'turn authentication off' : 'widen access'
  const keeping = `keeping the access of ${newest.label} would ${effect}`
  // A source that came back empty only gains a login from the cluster before it.
  const isSuperseded = source.auth.users.length > 0 && isEarlierCluster(newest, source)
  const mayBeOlder = isSuperseded || !isLaterAuth(newest.auth, source.auth)
  if (mayBeOlder && compareAccess(source.auth, newest.auth).widens)
    return `${keeping}, and it may be older than the source`
  return turnsOff && !isSameCluster(newest, source)
    ? `${keeping}, and it may be of another cluster`
    : undefined
}

function isSameCluster(a: AccessState, b: AccessState): boolean {
  if (a.history && b.history && isRelated(a.history, b.history)) return true
  return mayOverlap(a.contents?.memberIds ?? [], b.contents?.memberIds ?? [])
}

/** A `--keep-access` that contradicts what an earlier run has prepared must not pass unnoticed. */
export function rejectIfPreparedOtherwise(
  { prepared }: RecoveryFacts,
  plan: RecoveryPlan,
  keepsAccess: boolean | undefined,
): RecoveryPlan {
  const isPrepared = plan.action === 'nothing' && plan.start === 'seed'
  if (!isPrepared || prepared?.kind !== 'seed' || !prepared.isDeliberate) return plan
  if (keepsAccess === undefined || keepsAccess === (prepared.access !== undefined)) return plan
  const whose = keepsAccess ? "its source's" : 'the newest'
  return stop('choose', `this member is already prepared to start with ${whose} access`, [
    `repeat its --from or --to, with --keep-access${keepsAccess ? '' : '=false'}`,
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
  return later.revision >= earlier.revision && !isLaterAuth(earlier.auth, later.auth)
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

function blockedBackups({ named, backup }: RecoveryFacts): string[] {
  const moved = named?.abandoned ?? backup?.abandoned
  return [
    ...(moved ? [`the backup at ${newUrlOf(moved)}, which has replaced the abandoned one`] : []),
    ...(backup?.kind === 'unreachable' || backup?.kind === 'locked'
      ? [`the backup, which is ${backup.kind}`]
      : []),
  ]
}

/** Other machines tell how far their data goes, but never their users. */
function copiesAhead(
  facts: RecoveryFacts,
  plan: SeedPlan,
  states: readonly (AccessState | undefined)[],
): string[] {
  const { backup } = facts
  const known = states.flatMap((each) => each?.history ?? [])
  if (plan.source === 'backup' && !facts.named && backup?.kind === 'data')
    known.push(backup.history)
  return copiesOf(facts)
    .filter(({ kind }) => kind === 'peer' || kind === 'offer')
    .filter(({ history }) => !known.some((each) => hasWritesOf(each, history)))
    .map(({ label }) => `${label}, which may have later changes`)
}
