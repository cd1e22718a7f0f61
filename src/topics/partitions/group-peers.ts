import type { MemberId } from '../../consensus/raft/index.js'

/** The members that share a group with this one. An update visits only the groups that changed. */
export class GroupPeers {
  readonly #peersOf: (group: bigint) => readonly MemberId[]
  readonly #changed = new Set<bigint>()
  readonly #counted = new Map<bigint, readonly MemberId[]>()
  /** How many groups each peer is in. */
  readonly #counts = new Map<MemberId, number>()

  /** `peersOf` returns no members for a group that is gone. */
  constructor(peersOf: (group: bigint) => readonly MemberId[]) {
    this.#peersOf = peersOf
  }

  changed(group: bigint): void {
    this.#changed.add(group)
  }

  current(): ReadonlySet<MemberId> {
    for (const group of this.#changed) {
      const peers = this.#peersOf(group)
      this.#count(peers, 1)
      this.#count(this.#counted.get(group) ?? [], -1)
      if (peers.length > 0) this.#counted.set(group, peers)
      else this.#counted.delete(group)
    }
    this.#changed.clear()
    return new Set(this.#counts.keys())
  }

  #count(peers: readonly MemberId[], change: number): void {
    for (const peer of peers) {
      const count = (this.#counts.get(peer) ?? 0) + change
      if (count > 0) this.#counts.set(peer, count)
      else this.#counts.delete(peer)
    }
  }
}
