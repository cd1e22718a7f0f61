import type { Introduction } from '../../wire/index.js'

/** The peers that a member keeps away from because a majority has lost writes, whatever they present. */
export class Exclusions {
  /** The peers that have writes which this member's side lacks. */
  readonly #survivors = new Set<bigint>()
  /** Set while this member has writes that a leader lacks. It holds the peers that the same leader has contradicted. */
  #allies: Set<bigint> | undefined
  /** That leader. A restart forgets it. */
  #overruledBy: bigint | undefined

  excludes(peer: bigint): boolean {
    return this.#allies ? !this.#allies.has(peer) : this.#survivors.has(peer)
  }

  exclude(survivor: bigint): void {
    this.#survivors.add(survivor)
  }

  isolate(leader: bigint | undefined): void {
    this.#allies = new Set()
    this.#overruledBy = leader
  }

  /** Ends the isolation, once the allies have turned out to be a quorum. */
  prevail(): void {
    this.#allies = undefined
  }

  /** What an introduction tells `peer`. */
  verdictFor(peer: bigint): Pick<Introduction, 'youAreOverruled' | 'overrulingLeaderId'> {
    const youAreOverruled = this.#allies === undefined && this.#survivors.has(peer)
    return { youAreOverruled, overrulingLeaderId: this.#overruledBy }
  }

  /** Takes a peer's introduction. */
  hear(peer: bigint, { overrulingLeaderId: leader }: Introduction): void {
    if (leader && leader === this.#overruledBy) this.#allies?.add(peer)
  }

  /** Whether the introduction has a verdict on this member that it does not know yet. */
  isOverruledBy(peer: bigint, { youAreOverruled }: Introduction): boolean {
    return youAreOverruled === true && peer !== this.#overruledBy
  }
}
