import type { Engine } from '../engine/index.js'
import type { Members } from '../membership/members.js'
import { leaseBytes, recordedMember } from '../mvcc/index.js'
import type { ReplicatedState } from '../replicated-state.js'

/** A user may fill one part in this many of the store's room with leases. */
const parts = 10

export interface LeaseShareParts {
  readonly engine: Engine
  readonly state: ReplicatedState
  readonly members: Members
  readonly memberId: bigint
  /** The number of leases that would fill this member's memory for data. Infinity if unknown. */
  readonly ownCapacity: () => number
}

/**
 * Decides how many leases one user may have. The room is the storage quota or the memory of the
 * smallest member, whichever raises NOSPACE first. Members can disagree, so a grant carries the result.
 */
export class LeaseShare {
  readonly #parts: LeaseShareParts
  /** The least capacity that the other members have published. */
  #peerCapacity: number | undefined

  constructor(options: LeaseShareParts) {
    this.#parts = options
    const forget = () => {
      this.#peerCapacity = undefined
    }
    options.state.onMembers(forget)
    options.state.onRestored(forget)
  }

  /** 0 means any number. */
  get limit(): number {
    const { state, ownCapacity } = this.#parts
    const quotaCapacity = state.keyValues.quota.bytes / leaseBytes || Number.POSITIVE_INFINITY
    this.#peerCapacity ??= this.#readPeerCapacity()
    const capacity = Math.min(quotaCapacity, ownCapacity(), this.#peerCapacity)
    return Number.isFinite(capacity) ? Math.max(1, Math.floor(capacity / parts)) : 0
  }

  #readPeerCapacity(): number {
    const { engine, members, memberId } = this.#parts
    const peers = members.list().filter(({ id }) => id !== memberId)
    return Math.min(...peers.flatMap(({ id }) => recordedMember(engine, id)?.leaseCapacity ?? []))
  }
}
