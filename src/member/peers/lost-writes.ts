import { toHexId } from '../../base/ids.js'
import { followerAhead, leaderLacksCommitted } from '../../consensus/driver/index.js'
import { hintFor, type Problem, problem, problemKinds } from '../../domain/problems/kinds.js'
import { withOwnCommand } from '../recover-command.js'
import type { IdentifiedStartup } from '../startup.js'
import type { PeerHost } from './peer-host.js'

/**
 * Acts on proof that the leader lacks committed writes. A member that has them is cut off from
 * replication, which would mix the two histories or overwrite its own. It keeps running, because
 * its status is what tells the operator.
 */
export class LostWrites {
  readonly #startup: IdentifiedStartup
  readonly #peers: PeerHost
  /** The members that have the writes. */
  readonly #survivors = new Set<bigint>()
  #recording: Promise<void> | undefined

  private constructor(startup: IdentifiedStartup, peers: PeerHost) {
    this.#startup = startup
    this.#peers = peers
    // If the leader finds the proof first, it sends no more Raft messages in which this member could.
    peers.onWritesLost = () => this.#recordLostWrites()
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

  /** Call with each invalid Raft message. */
  onDropped(from: bigint, reason: string): void {
    if (reason === followerAhead) this.#protect(from)
    if (reason === leaderLacksCommitted) this.#recordLostWrites()
  }

  #recordLostWrites(): void {
    const { markers, identity, environment } = this.#startup
    this.#protect(identity.memberId)
    this.#recording ??= markers.write('overruled', identity.memberId).catch((error: unknown) => {
      environment.logger.warn('failed to record that this member has the lost writes', { error })
    })
  }

  get problems(): Problem[] {
    return this.#peers.members
      .filter(({ id }) => this.#survivors.has(id))
      .map(({ id, name }) =>
        problem('writes-lost', `member ${name || toHexId(id)} has writes that the leader lacks`),
      )
  }

  #protect(survivor: bigint): void {
    if (this.#survivors.has(survivor)) return
    const { identity, environment, configuration } = this.#startup
    this.#survivors.add(survivor)
    this.#peers.shutOut(survivor === identity.memberId ? 'all' : survivor)
    environment.logger.error('a member has committed writes that the leader lacks', {
      memberId: toHexId(survivor),
      hint:
        survivor === identity.memberId
          ? withOwnCommand(configuration, problemKinds['writes-lost'].remedy)
          : hintFor('writes-lost'),
    })
  }
}
