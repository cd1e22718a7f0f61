import type { ErrorCode } from '../../../base/errors/error-catalogue.js'
import { MetastoreError } from '../../../base/errors/errors.js'

interface InFlightProposal {
  readonly counter: number
  readonly index: number
  readonly settled: boolean
  forwardedTerm: number | undefined
  reject(error: Error): void
}

/**
 * Submitted proposals whose entries may be applied without an attachment, because they were
 * forwarded or this member lost leadership. They are looked up by counter.
 */
export class InFlightProposals<Proposal extends InFlightProposal> {
  readonly #byCounter = new Map<number, Proposal>()
  /** Proposals appended locally while this member was the leader, in log order. */
  #appended: Proposal[] = []

  get isEmpty(): boolean {
    return this.#byCounter.size === 0
  }

  get(counter: number): Proposal | undefined {
    return this.#byCounter.get(counter)
  }

  add(proposal: Proposal): void {
    this.#byCounter.set(proposal.counter, proposal)
  }

  /** Adds the proposals that this member appended before losing leadership. */
  addAppended(proposals: readonly Proposal[]): void {
    for (const proposal of proposals) this.add(proposal)
    const open = this.#appended.filter(({ settled }) => !settled)
    this.#appended = open.concat(proposals).sort((left, right) => left.index - right.index)
  }

  delete(proposal: Proposal): void {
    if (this.#byCounter.get(proposal.counter) === proposal) this.#byCounter.delete(proposal.counter)
  }

  /** A proposal is lost if a later leader's entry is applied at its index. */
  appliedTo(index: number): void {
    this.#rejectAppended(index, 'leader-changed')
  }

  /**
   * Call when an entry of `term` is applied. No entry of an earlier term can follow, so outstanding
   * proposals forwarded in earlier terms are lost.
   */
  takeForwardedBefore(term: number): Proposal[] {
    const lost = [...this.#byCounter.values()].filter(
      ({ forwardedTerm = term }) => forwardedTerm < term,
    )
    for (const proposal of lost) this.delete(proposal)
    return lost
  }

  /** These proposals may have taken effect, since a snapshot does not list its entries. */
  snapshotInstalled(index: number): void {
    this.#rejectAppended(index, 'request-timed-out')
    for (const proposal of this.#byCounter.values()) proposal.forwardedTerm = undefined
  }

  #rejectAppended(index: number, code: ErrorCode): void {
    while (true) {
      const [oldest] = this.#appended
      if (oldest === undefined || oldest.index > index) return
      this.#appended.shift()
      oldest.reject(new MetastoreError(code))
    }
  }
}
