import { invariant, MetastoreError } from '../../base/errors/errors.js'
import { isVoter } from './quorum.js'
import type { LeaderState, RaftState } from './raft-state.js'
import { completeReads } from './read-index.js'
import { advanceCommit, rejectionOf } from './replication.js'
import type { ChangeResult, Configuration, Entry, MemberId } from './types.js'

/**
 * `add-voter` also promotes a learner, and `add-learner` demotes a voter. Do not demote a voter in
 * a two-voter group: if the leader crashes right afterwards, the group may never elect another.
 */
export interface MemberChange {
  readonly kind: 'add-voter' | 'add-learner' | 'remove'
  readonly id: MemberId
}

/** The content of a `configuration` entry. */
export interface ConfigurationChange {
  /** An empty list leaves joint consensus. */
  readonly changes: readonly MemberChange[]
  /**
   * `auto`: a single change applies directly; several use joint consensus.
   * `joint`: uses joint consensus, which the leader leaves automatically.
   * `explicit`: uses joint consensus until an empty change is proposed.
   */
  readonly transition: 'auto' | 'joint' | 'explicit'
  /** Application data, such as names and addresses. */
  readonly context: Uint8Array
}

const leaveJointChange: ConfigurationChange = {
  changes: [],
  transition: 'auto',
  context: new Uint8Array(),
}

/**
 * Allows one change at a time, which guarantees that old and new quorums overlap (Raft thesis 4.1).
 */
export function proposeChange(
  member: RaftState,
  change: ConfigurationChange,
  attachment: unknown,
): ChangeResult {
  const data = encodeChange(change)
  const { leaderState, log, term } = member
  const rejection = rejectionOf(member, data.byteLength)
  if (rejection !== undefined) return rejection
  invariant(leaderState !== undefined, 'only a leader accepts proposals')
  if (member.validateChanges) {
    if (leaderState.pendingChangeIndex > log.applied) return { outcome: 'change-pending' }
    if (changed(member.configuration, change) === undefined) return { outcome: 'change-invalid' }
  }
  const index = log.lastIndex + 1
  log.append({ index, term, kind: 'configuration', data, attachment })
  changeAppended(member, leaderState, index)
  return { outcome: 'accepted', firstIndex: index, term }
}

/**
 * An invalid change is a no-op on every member. So is a change older than the current
 * configuration, which may have come from a snapshot.
 */
export function applyChange(member: RaftState, entry: Entry): Configuration {
  invariant(entry.kind === 'configuration', 'only a configuration entry changes the configuration')
  invariant(entry.index <= member.log.commit, 'only a committed change is applied')
  if (entry.index <= member.configurationIndex) return member.configuration
  const after = changed(member.configuration, decodeChange(entry.data)) ?? member.configuration
  member.setConfiguration(after, entry.index)
  const { leaderState } = member
  if (leaderState === undefined) return after
  leaderState.tracker.setConfiguration(after, member.log.lastIndex)
  invariant(isVoter(after, member.id), 'a leader does not commit its own removal')
  if (leaderState.transfer !== undefined && !isVoter(after, leaderState.transfer.to)) {
    leaderState.transfer = undefined
  }
  // A smaller quorum may allow pending commits and reads to complete.
  advanceCommit(member, leaderState)
  completeReads(member, leaderState)
  return after
}

/**
 * Proposes leaving joint consensus once the joint configuration is applied, unless the transition
 * is `explicit`.
 */
export function leaveJoint(member: RaftState, leaderState: LeaderState): void {
  const { configuration, log, term } = member
  if (!configuration.autoLeave || !isJoint(configuration)) return
  if (leaderState.pendingChangeIndex > log.applied) return
  const index = log.lastIndex + 1
  log.append({ index, term, kind: 'configuration', data: encodeChange(leaveJointChange) })
  changeAppended(member, leaderState, index)
}

/**
 * Marks the commit as urgent, because the leader stops sending to a member once its removal is
 * applied.
 */
function changeAppended(member: RaftState, leaderState: LeaderState, index: number): void {
  leaderState.pendingChangeIndex = index
  leaderState.permits.suspend()
  leaderState.commitUpdates.markUrgent(index, index)
  leaderState.ownRemovalIndex = findOwnRemoval(member)
}

/** Returns the index of an unapplied change that removes this member from the voters, or 0. */
export function findOwnRemoval(member: RaftState): number {
  const { id, log, configuration, configurationIndex } = member
  const first = Math.max(log.applied, configurationIndex) + 1
  let after = configuration
  for (const entry of log.slice(first, log.lastIndex, Number.POSITIVE_INFINITY)) {
    if (entry.kind !== 'configuration') continue
    after = changed(after, decodeChange(entry.data)) ?? after
    if (!isVoter(after, id)) return entry.index
  }
  return 0
}

/**
 * Returns the configuration after a change (Raft thesis 4.1 and 4.3), or undefined if the change is
 * invalid.
 */
export function changed(
  before: Configuration,
  { changes, transition }: ConfigurationChange,
): Configuration | undefined {
  if (changes.length === 0) return isJoint(before) ? leftJoint(before) : undefined
  if (isJoint(before)) return undefined
  const joint = transition !== 'auto' || changes.length > 1
  const after = new Draft(before, joint)
  for (const change of changes) after.take(change)
  return after.voters.size === 0 ? undefined : after.configuration(transition !== 'explicit')
}

function isJoint(configuration: Configuration): boolean {
  return configuration.votersOutgoing.length > 0
}

function leftJoint({ voters, learners, learnersNext }: Configuration): Configuration {
  return {
    voters,
    votersOutgoing: [],
    learners: [...learners, ...learnersNext],
    learnersNext: [],
    autoLeave: false,
  }
}

/** A configuration under construction. */
class Draft {
  readonly voters: Set<MemberId>
  readonly #outgoing: readonly MemberId[]
  readonly #learners: Set<MemberId>
  readonly #learnersNext = new Set<MemberId>()

  constructor(before: Configuration, joint: boolean) {
    this.voters = new Set(before.voters)
    this.#outgoing = joint ? before.voters : []
    this.#learners = new Set(before.learners)
  }

  take({ kind, id }: MemberChange): void {
    this.voters.delete(id)
    this.#learners.delete(id)
    this.#learnersNext.delete(id)
    if (kind === 'add-voter') this.voters.add(id)
    if (kind !== 'add-learner') return
    // An outgoing voter still votes during joint consensus, so it becomes a learner afterwards.
    if (this.#outgoing.includes(id)) this.#learnersNext.add(id)
    else this.#learners.add(id)
  }

  configuration(autoLeave: boolean): Configuration {
    return {
      voters: [...this.voters],
      votersOutgoing: this.#outgoing,
      learners: [...this.#learners],
      learnersNext: [...this.#learnersNext],
      autoLeave: autoLeave && this.#outgoing.length > 0,
    }
  }
}

const transitions = ['auto', 'joint', 'explicit'] as const
const kinds = ['add-voter', 'add-learner', 'remove'] as const
const headerBytes = 5
const memberChangeBytes = 9

/**
 * Log format: transition (1 byte), change count (4), kind (1) and ID (8) per change, then the
 * context.
 */
export function encodeChange({ changes, transition, context }: ConfigurationChange): Uint8Array {
  const bytes = new Uint8Array(
    headerBytes + changes.length * memberChangeBytes + context.byteLength,
  )
  const view = new DataView(bytes.buffer)
  view.setUint8(0, transitions.indexOf(transition))
  view.setUint32(1, changes.length)
  let at = headerBytes
  for (const { kind, id } of changes) {
    view.setUint8(at, kinds.indexOf(kind))
    view.setBigUint64(at + 1, id)
    at += memberChangeBytes
  }
  bytes.set(context, at)
  return bytes
}

/**
 * Reads the data of a `configuration` entry. The context is a view of it, not a copy.
 * @throws MetastoreError `log-corrupt`
 */
export function decodeChange(data: Uint8Array): ConfigurationChange {
  if (data.byteLength < headerBytes) throw unreadable()
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength)
  const transition = transitions[view.getUint8(0)]
  const end = headerBytes + view.getUint32(1) * memberChangeBytes
  if (transition === undefined || end > data.byteLength) throw unreadable()
  const changes: MemberChange[] = []
  for (let at = headerBytes; at < end; at += memberChangeBytes) {
    const kind = kinds[view.getUint8(at)]
    if (kind === undefined) throw unreadable()
    changes.push({ kind, id: view.getBigUint64(at + 1) })
  }
  return { changes, transition, context: data.subarray(end) }
}

function unreadable(): MetastoreError {
  return new MetastoreError('log-corrupt', 'malformed configuration change in the log')
}
