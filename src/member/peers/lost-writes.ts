import { toHexId } from '../../base/ids.js'
import { followerAhead, leaderLacksCommitted } from '../../consensus/driver/index.js'
import { hintFor, type Problem, problem, problemKinds } from '../../domain/problems/kinds.js'
import type { ReplicatedStore } from '../../store/index.js'
import { clusterWaitOf } from '../cluster-wait.js'
import { withOwnCommand } from '../recover-command.js'
import type { IdentifiedStartup } from '../startup.js'
import type { PeerHost } from './peer-host.js'

/**
 * Acts on proof that the leader lacks committed writes. A member that has them is cut off from
 * replication, which would mix the two histories or overwrite its own. It keeps running, because
 * its status is what tells the operator. If the leader has contradicted a quorum, those members
 * continue together, and it is the leader that is cut off.
 */
export class LostWrites {
  readonly #startup: IdentifiedStartup
  readonly #peers: PeerHost
  /** The members that have the writes. */
  readonly #survivors = new Set<bigint>()
  #recording = Promise.resolve()
  #store: ReplicatedStore | undefined

  private constructor(startup: IdentifiedStartup, peers: PeerHost) {
    this.#startup = startup
    this.#peers = peers
    // If the leader finds the proof first, it sends no more Raft messages in which this member could.
    peers.onWritesLost = (leader) => this.#overruledBy(leader)
    startup.cleanup.defer(async () => this.#recording)
  }

  /** Call before the store opens. The proof is gone once the leader has compacted its log. */
  static async open(startup: IdentifiedStartup, peers: PeerHost): Promise<LostWrites> {
    const { markers, start, identity } = startup
    const opened = new LostWrites(startup, peers)
    if (start.kind === 'restart' && (await markers.has('overruled', identity.memberId))) {
      opened.#protect(identity.memberId)
    }
    return opened
  }

  storeOpened(store: ReplicatedStore): void {
    this.#store = store
  }

  /** Call with each invalid Raft message. */
  onDropped(from: bigint, reason: string): void {
    if (reason === followerAhead) this.#protect(from)
    if (reason === leaderLacksCommitted) this.#overruledBy(from)
  }

  #overruledBy(leader: bigint): void {
    const { markers, identity } = this.#startup
    if (this.#survivors.has(identity.memberId)) return
    this.#protect(identity.memberId, leader)
    this.#record(() => markers.write('overruled', identity.memberId))
    // It fails when the member stops.
    this.#prevailOver(leader).catch(() => {})
  }

  /** Only members that the same leader has contradicted still talk to this one, so a linearizable read shows that they are a quorum. */
  async #prevailOver(leader: bigint): Promise<void> {
    const { markers, identity } = this.#startup
    if (this.#store === undefined) return
    await clusterWaitOf(this.#startup).untilApplied(this.#store)
    this.#survivors.delete(identity.memberId)
    this.#protect(leader)
    this.#peers.exclude((exclusions) => exclusions.prevail())
    this.#record(() => markers.clear('overruled'))
  }

  #record(change: () => Promise<void>): void {
    const { logger } = this.#startup.environment
    this.#recording = this.#recording.then(change).catch((error: unknown) => {
      logger.warn('failed to record whether this member has the lost writes', { error })
    })
  }

  get problems(): Problem[] {
    return this.#peers.members
      .filter(({ id }) => this.#survivors.has(id))
      .map(({ id, name }) =>
        problem('writes-lost', `member ${name || toHexId(id)} has writes that the leader lacks`),
      )
  }

  #protect(survivor: bigint, leader?: bigint): void {
    if (this.#survivors.has(survivor)) return
    const { identity, environment, configuration } = this.#startup
    this.#survivors.add(survivor)
    this.#peers.exclude((exclusions) =>
      survivor === identity.memberId ? exclusions.isolate(leader) : exclusions.exclude(survivor),
    )
    environment.logger.error('a member has committed writes that the leader lacks', {
      memberId: toHexId(survivor),
      hint:
        survivor === identity.memberId
          ? withOwnCommand(configuration, problemKinds['writes-lost'].remedy)
          : hintFor('writes-lost'),
    })
  }
}
