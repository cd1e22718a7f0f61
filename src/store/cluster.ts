import type { CancelSignal } from '../base/cancel-signal.js'
import { type Clock, pause, type Timer } from '../base/clock.js'
import { hasCode, MetastoreError } from '../base/errors.js'
import { excerpt } from '../base/quoting.js'
import { type Random, randomPositiveId } from '../base/random.js'
import { chooseSuccessor, type MemberChange, type RaftNode } from '../node/index.js'
import {
  AddedMember,
  Command,
  ForwardedRequest,
  MemberAddRequest,
  MemberAddResponse,
  MemberChangeRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRecord,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
  type ResponseHeader,
} from '../wire/index.js'
import { followLeadership } from './leadership.js'
import {
  type ClusterCondition,
  checkedPeerUrls,
  isDispensable,
  type MemberLimits,
  planHealing,
  requireAddable,
  requireMember,
  requireMovable,
  requirePromotable,
  requireRemovable,
  requireReplaceable,
} from './member-rules.js'
import { type MemberInfo, type Members, wireMember } from './members.js'
import { allRights, type Proposer } from './proposer.js'
import type { Headers } from './replicated-state.js'
import type { CallOptions, Cluster } from './store.js'

/** A learner that lacks more entries than this may not be promoted yet. */
const maxLagOfPromoted = 1000

/** How often the leader looks whether a learner has caught up. */
const healIntervalMs = 500

/** How often a new leader looks whether all members have answered it. */
const answerCheckMs = 10

export interface ClusterServiceParts {
  readonly node: RaftNode
  readonly members: Members
  readonly proposer: Proposer
  readonly headers: Headers
  readonly random: Random
  readonly clock: Clock
  readonly electionTimeoutMs: number
  readonly onBackgroundError: (what: string, error: unknown) => void
  readonly limits: MemberLimits
  /** Lets other members reach this one. Called before one is added. */
  readonly openToPeers: () => Promise<void>
  /** Called when the leader has given a learner its vote by itself, and the place of `replaced` if it has one. */
  readonly onHealed: (learner: MemberInfo, replaced: MemberInfo | undefined) => void
}

/** One entry of the log: what Raft does with it, and what the record of members says from then on. */
interface PlannedChange {
  readonly raft: readonly MemberChange[]
  readonly record: readonly MemberRecord[]
}

/**
 * Changes the members. The leader alone decides, one change after the other, so each change is checked against the
 * members as they are when it takes effect.
 */
export class ClusterService implements Cluster {
  readonly members: Members
  readonly #parts: ClusterServiceParts
  readonly #release: () => void
  #timer: Timer | undefined
  /** When this member began to lead, and when it last heard of each of the others since then. */
  #leadsSinceMs = 0
  readonly #heardMs = new Map<bigint, number>()
  /** Ends when the leader has dealt with all changes that were asked for so far. */
  #lastChange: Promise<unknown> = Promise.resolve()

  constructor(parts: ClusterServiceParts) {
    this.members = parts.members
    this.#parts = parts
    this.#release = followLeadership(parts.node, parts.clock, {
      promote: () => {
        this.#leadsSinceMs = parts.clock.nowMs()
        this.#heardMs.clear()
        this.#healLater()
      },
      demote: () => this.#timer?.cancel(),
    })
  }

  /** Idempotent. */
  close(): void {
    this.#release()
    this.#timer?.cancel()
  }

  async addMember(
    init: Partial<MemberAddRequest>,
    options?: CallOptions,
  ): Promise<MemberAddResponse> {
    return this.#add(MemberAddRequest.create(init), undefined, options)
  }

  /**
   * Adds a learner that takes the place of a member that is down, as soon as it has caught up: in one step, so that the
   * cluster never depends on more members than before. It may have the URLs of the other one. The leader must not have
   * heard of the other one for `silentMs`.
   * @throws MetastoreError `member-not-found`, `member-runs`, `member-name-exists`, and as {@link addMember}
   */
  async replaceMember(
    replaces: string,
    urls: readonly string[],
    silentMs = 0,
  ): Promise<MemberAddResponse> {
    return this.#add({ peerUrls: urls, isLearner: true }, { replaces, silentMs })
  }

  async #add(
    { peerUrls, isLearner }: Pick<MemberInfo, 'peerUrls' | 'isLearner'>,
    replacement?: Pick<AddedMember, 'replaces' | 'silentMs'>,
    options?: CallOptions,
  ): Promise<MemberAddResponse> {
    const memberId = randomPositiveId(this.#parts.random)
    const urls = checkedPeerUrls(peerUrls)
    const add = AddedMember.create({ memberId, peerUrls: urls, isLearner, ...replacement })
    const members = await this.#askLeader({ add }, options)
    const member = members.find(({ id }) => id === memberId)
    return MemberAddResponse.create({ header: this.#header(), member, members })
  }

  async removeMember(
    init: Partial<MemberRemoveRequest>,
    options?: CallOptions,
  ): Promise<MemberRemoveResponse> {
    const remove = MemberRemoveRequest.create(init)
    const members = await this.#askLeader({ remove }, options).catch((error: unknown) => {
      // A member that is asked to remove itself stops when it is removed.
      if (!hasCode(error, 'server-stopped') || !this.#parts.members.isRemoved(remove.id))
        throw error
      return this.#parts.members.list().map(wireMember)
    })
    return MemberRemoveResponse.create({ header: this.#header(), members })
  }

  async updateMember(
    init: Partial<MemberUpdateRequest>,
    options?: CallOptions,
  ): Promise<MemberUpdateResponse> {
    const members = await this.#askLeader({ update: MemberUpdateRequest.create(init) }, options)
    return MemberUpdateResponse.create({ header: this.#header(), members })
  }

  async promoteMember(
    init: Partial<MemberPromoteRequest>,
    options?: CallOptions,
  ): Promise<MemberPromoteResponse> {
    const members = await this.#askLeader({ promote: MemberPromoteRequest.create(init) }, options)
    return MemberPromoteResponse.create({ header: this.#header(), members })
  }

  /**
   * Makes a change that this member, or another one, has asked the leader for. Answers all members after it.
   * @throws MetastoreError `not-leader` when this member does not lead, or should not while it is removed
   */
  async answer(request: MemberChangeRequest, signal: CancelSignal): Promise<Buffer> {
    const change = this.#lastChange.then(() => this.#change(request, signal))
    this.#lastChange = change.catch(() => {})
    await change
    const members = this.#parts.members.list().map(wireMember)
    return MemberListResponse.encode(MemberListResponse.create({ members }))
  }

  #healLater(): void {
    const { clock, onBackgroundError } = this.#parts
    this.#timer = clock.schedule(healIntervalMs, () => {
      this.#healLater()
      for (const { id, active } of this.#parts.node.followers) {
        if (active) this.#heardMs.set(id, clock.nowMs())
      }
      const healing = this.#lastChange.then(() => this.#heal())
      this.#lastChange = healing.catch((error: unknown) => {
        // The next leader goes on, or this one after a while.
        const isExpected = error instanceof MetastoreError && error.status === 'Unavailable'
        if (!isExpected && !hasCode(error, 'not-leader'))
          onBackgroundError('promoting a learner', error)
      })
    })
  }

  /** Gives learners their votes, as far as nobody has to ask for it. */
  async #heal(): Promise<void> {
    const { node, proposer, limits, onHealed } = this.#parts
    const { state, term, nodeId } = node.status()
    if (state !== 'leader') return
    const healing = planHealing(this.#condition(), nodeId, limits)
    if (healing === undefined) return
    const { learner, replaced } = healing
    const { raft, record } = promotion(learner, replaced)
    await proposer.changeMembers(raft, { members: [...record] }, { onlyInTerm: term })
    onHealed(learner, replaced)
  }

  async #askLeader(request: Partial<MemberChangeRequest>, { signal }: CallOptions = {}) {
    const memberChange = MemberChangeRequest.create(request)
    const encoded = ForwardedRequest.encode(ForwardedRequest.create({ memberChange }))
    const response = await this.#parts.node.forwardToLeader(encoded, { signal, isWrite: true })
    return MemberListResponse.decode(response).members
  }

  /** As in etcd, members are not part of the data, so no revision goes with them. */
  #header(): ResponseHeader {
    return { ...this.#parts.headers.now(), revision: 0 }
  }

  async #change(request: MemberChangeRequest, signal: CancelSignal): Promise<void> {
    const { node, proposer } = this.#parts
    if (signal.aborted) throw signal.reason
    if (node.status().state !== 'leader') throw new MetastoreError('not-leader')
    // From here on, this member has applied all changes of earlier leaders.
    await node.readIndex({ signal })
    const { term, nodeId } = node.status()
    await this.#waitForFollowers(signal)
    const now = node.status()
    if (now.state !== 'leader' || now.term !== term) throw new MetastoreError('not-leader')
    const planned = this.#plan(request)
    if (planned === undefined) return
    if (planned.raft.some(({ kind, id }) => kind === 'remove' && id === nodeId)) {
      await this.#handOver(signal)
    }
    if (request.add !== undefined) await this.#parts.openToPeers()
    const options = { signal, onlyInTerm: term }
    await proposer.changeMembers(planned.raft, { members: [...planned.record] }, options)
  }

  /**
   * A new leader cannot tell a member that is down from one that has not answered yet. So it waits until all members
   * have answered, or until one election timeout has passed since it became leader.
   */
  async #waitForFollowers(signal: CancelSignal): Promise<void> {
    const { node, clock, electionTimeoutMs } = this.#parts
    const deadlineMs = this.#leadsSinceMs + electionTimeoutMs
    while (clock.nowMs() < deadlineMs && node.followers.some(({ active }) => !active)) {
      await pause(clock, answerCheckMs, signal)
      if (signal.aborted) throw signal.reason
    }
  }

  /** A removed leader could not tell the others that its removal is committed, so the next leader removes it. */
  async #handOver(signal: CancelSignal): Promise<never> {
    const { node } = this.#parts
    const successor = chooseSuccessor(node.followers, node.configuration.voters)
    if (successor?.active !== true) throw new MetastoreError('unhealthy-cluster')
    await node.transferLeadership(successor.id, { signal })
    throw new MetastoreError('not-leader')
  }

  /** Undefined: an earlier leader has made this very change. @throws MetastoreError when it is refused */
  #plan({ add, remove, update, promote }: MemberChangeRequest): PlannedChange | undefined {
    const { limits } = this.#parts
    const condition = this.#condition()
    const { members } = condition
    if (add !== undefined) {
      if (members.some(({ id }) => id === add.memberId)) return undefined
      if (add.replaces !== '') return this.#planReplacement(condition, add)
      requireAddable(condition, add, limits)
      return addition(add)
    }
    if (remove !== undefined) {
      requireRemovable(condition, remove.id, limits)
      return removal(remove.id)
    }
    if (update !== undefined) {
      requireMovable(condition, update.id, update.peerUrls)
      const { isLearner, replaces } = requireMember(members, update.id)
      return addition({ memberId: update.id, peerUrls: update.peerUrls, isLearner }, replaces)
    }
    if (promote !== undefined) {
      requirePromotable(condition, promote.id, limits)
      const learner = requireMember(members, promote.id)
      const replaced = members.find(({ id }) => id === learner.replaces)
      if (replaced !== undefined && !isDispensable(condition, replaced.id)) {
        throw new MetastoreError('unhealthy-cluster')
      }
      return promotion(learner, replaced)
    }
    throw new MetastoreError('unimplemented', 'unsupported membership change')
  }

  /** Whoever was to replace the member before is removed: it was started anew, and has no data. */
  #planReplacement(condition: ClusterCondition, add: AddedMember): PlannedChange {
    const replaced = requireReplaceable(condition, add.replaces)
    const silentMs =
      this.#parts.clock.nowMs() - (this.#heardMs.get(replaced.id) ?? this.#leadsSinceMs)
    if (silentMs < add.silentMs) {
      const seconds = Math.ceil((add.silentMs - silentMs) / 1000)
      const message = `member ${excerpt(add.replaces)} must be unreachable for another ${seconds} s before it can be replaced`
      throw new MetastoreError('member-runs', message)
    }
    const earlier = condition.members.filter(({ replaces }) => replaces === replaced.id)
    const left = [replaced, ...earlier]
    const members = condition.members.filter((member) => !left.includes(member))
    requireAddable({ ...condition, members }, { ...add, isLearner: true }, this.#parts.limits)
    return together([
      addition({ ...add, isLearner: true }, replaced.id),
      ...earlier.map(({ id }) => removal(id)),
    ])
  }

  #condition(): ClusterCondition {
    const { node, members } = this.#parts
    const { followers, lastIndex } = node
    const active = followers.filter((follower) => follower.active)
    const inSync = active.filter(({ state, match }) => {
      return state === 'replicate' && match > 0 && lastIndex - match <= maxLagOfPromoted
    })
    return {
      members: members.list(),
      active: new Set([node.status().nodeId, ...active.map(({ id }) => id)]),
      inSync: new Set(inSync.map(({ id }) => id)),
    }
  }
}

/** For a member that is there already: what it is from now on, and where it is reached. */
function addition(
  { memberId, peerUrls, isLearner }: Omit<AddedMember, 'replaces' | 'silentMs'>,
  replaces = 0n,
): PlannedChange {
  return {
    raft: [{ kind: isLearner ? 'add-learner' : 'add-voter', id: memberId }],
    record: [MemberRecord.create({ memberId, peerUrls, replacedId: replaces })],
  }
}

/** A lost voter that stayed beside its replacement would make the majority larger. */
function promotion({ id, peerUrls }: MemberInfo, replaced: MemberInfo | undefined): PlannedChange {
  const voter = addition({ memberId: id, peerUrls: [...peerUrls], isLearner: false })
  return replaced === undefined ? voter : together([voter, removal(replaced.id)])
}

function together(changes: readonly PlannedChange[]): PlannedChange {
  return {
    raft: changes.flatMap(({ raft }) => raft),
    record: changes.flatMap(({ record }) => record),
  }
}

function removal(memberId: bigint): PlannedChange {
  return {
    raft: [{ kind: 'remove', id: memberId }],
    record: [MemberRecord.create({ memberId, removed: true })],
  }
}

/** The command that goes with the removal of a lost member, which nobody proposes. */
export function encodeRemoval(memberId: bigint): Buffer {
  const changeMembers = { members: [...removal(memberId).record] }
  return Command.encode(Command.create({ header: allRights, changeMembers }))
}
