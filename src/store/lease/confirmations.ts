import { abortable, type CancelSignal, writeCanceledError } from '../../base/async/cancel-signal.js'
import { maxWaitingRequests } from '../../base/budgets/fair-budget.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { RaftNode } from '../../consensus/driver/index.js'

export type ConfirmingNode = Pick<RaftNode, 'status' | 'readIndex' | 'confirmCommit' | 'readBatch'>

interface Round {
  readonly batch: number
  readonly confirmed: Promise<void>
  /** The renewals of a stream have one signal, and so need only one listener. */
  readonly waits: Map<CancelSignal | undefined, Promise<void>>
  requests: number
}

/**
 * Lets requests share a confirmation of this member's leadership. A round accepts requests only
 * until Raft takes it up, because an earlier confirmation says nothing about a later request:
 * another leader may have revoked its lease in between.
 */
export class Confirmations {
  readonly #node: ConfirmingNode
  readonly #kind: 'readIndex' | 'confirmCommit'
  #newest: Round | undefined
  #waitingRequests = 0

  constructor(node: ConfirmingNode, kind: 'readIndex' | 'confirmCommit') {
    this.#node = node
    this.#kind = kind
  }

  /**
   * Resolves once a quorum has confirmed the leadership, in a round that starts after this call.
   * Rejects with `not-leader` if `leadership` aborts first.
   */
  join(leadership: CancelSignal, signal: CancelSignal | undefined): Promise<void> {
    if (this.#waitingRequests >= maxWaitingRequests) {
      return Promise.reject(new MetastoreError('too-many-requests'))
    }
    const batch = this.#node.readBatch()
    const round = this.#newest?.batch === batch ? this.#newest : this.#begin(batch, leadership)
    round.requests++
    this.#waitingRequests++
    let wait = round.waits.get(signal)
    if (wait === undefined) {
      wait = abortable(round.confirmed, signal, writeCanceledError)
      round.waits.set(signal, wait)
    }
    return wait
  }

  #begin(batch: number, leadership: CancelSignal): Round {
    const round = { batch, confirmed: this.#confirm(leadership), waits: new Map(), requests: 0 }
    const end = () => {
      this.#waitingRequests -= round.requests
      if (this.#newest === round) this.#newest = undefined
    }
    round.confirmed.then(end, end)
    this.#newest = round
    return round
  }

  async #confirm(leadership: CancelSignal): Promise<void> {
    const node = this.#node
    if (node.status().state !== 'leader') throw new MetastoreError('not-leader')
    await node[this.#kind]({ signal: leadership })
    // If leadership changed, the new leader may have served this ReadIndex and already revoked
    // leases.
    if (leadership.aborted || node.status().state !== 'leader')
      throw new MetastoreError('not-leader')
  }
}
