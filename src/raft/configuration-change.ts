import { invariant, MetastoreError } from '../base/errors.js'
import type { LeaderState, Member } from './member.js'
import { isVoter } from './quorum.js'
import { completeReads } from './read-index.js'
import { advanceCommit, refusalOf } from './replication.js'
import type { ChangeResult, Configuration, Entry, MemberId } from './types.js'

/**
 * `add-voter` also makes a voter of a learner, and `add-learner` a learner of a voter. Do not turn a voter into a learner
 * in a group of two voters: if the leader crashes right after that, the group may never have a leader again.
 */
export interface MemberChange {
  readonly kind: 'add-voter' | 'add-learner' | 'remove'
  readonly id: MemberId
}

/** The content of a `configuration` entry. */
export interface ConfigurationChange {
  /** A change without any of these ends joint consensus. */
  readonly changes: readonly MemberChange[]
  /**
   * `auto`: a single change takes effect at once, several go through joint consensus.
   * `joint`: goes through joint consensus, and the leader ends it by itself.
   * `explicit`: goes through joint consensus, which lasts until somebody proposes a change without `changes`.
   */
  readonly transition: 'auto' | 'joint' | 'explicit'
  /** For the application: names, addresses. */
  readonly context: Uint8Array
}

const leaveJointChange: ConfigurationChange = {
  changes: [],
  transition: 'auto',
  context: new Uint8Array(),
}

/**
 * Changes are made one at a time: only then does every quorum of the new configuration share a member with every
 * quorum of the old one (Raft thesis 4.1).
 */
export function proposeChange(
  member: Member,
  change: ConfigurationChange,
  attachment: unknown,
): ChangeResult {
  const data = encodeChange(change)
  const { leaderState, log, term } = member
  const refusal = refusalOf(member, data.byteLength)
  if (refusal !== undefined) return refusal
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
 * A change that the configuration does not allow has no effect, on any member. Nor has one that came before the
 * present configuration, which a snapshot may have brought.
 */
export function applyChange(member: Member, entry: Entry): Configuration {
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
  // A smaller quorum may have reached more.
  advanceCommit(member, leaderState)
  completeReads(member, leaderState)
  return after
}

/** Proposes the end of joint consensus when its beginning is applied and the change did not ask for `explicit`. */
export function leaveJoint(member: Member, leaderState: LeaderState): void {
  const { configuration, log, term } = member
  if (!configuration.autoLeave || !isJoint(configuration)) return
  if (leaderState.pendingChangeIndex > log.applied) return
  const index = log.lastIndex + 1
  log.append({ index, term, kind: 'configuration', data: encodeChange(leaveJointChange) })
  changeAppended(member, leaderState, index)
}

/**
 * The commit of a change is urgent news: once the leader has applied the removal of a member, it sends that member
 * nothing any more.
 */
function changeAppended(member: Member, leaderState: LeaderState, index: number): void {
  leaderState.pendingChangeIndex = index
  leaderState.commitUpdates.markUrgent(index, index)
  leaderState.ownRemovalIndex = findOwnRemoval(member)
}

/** The index of an unapplied change after which this member is no voter; 0: its log has none. */
export function findOwnRemoval(member: Member): number {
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

/** The configuration after a change (Raft thesis 4.1 and 4.3); undefined when `before` does not allow the change. */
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

/** A configuration in the making. */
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
 * The format in the log: a byte for the transition, four for the number of changes, then a byte and an id for each
 * change, then the context.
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
