import { asBuffer } from '../../../base/encoding/bytes.js'
import type { NodeContext } from '../context.js'
import type { NodeMessage } from '../transport.js'
import { payloadOf, proposalIdOf } from './envelope.js'
import { isOverloaded } from './proposals.js'

type ProposalsMessage = Extract<NodeMessage, { type: 'proposals' }>
type RejectionReason = Extract<NodeMessage, { type: 'proposals-refused' }>['reason']

interface ProposalIds {
  readonly run: number
  readonly counters: readonly number[]
}

type ForwardedProposalsOptions = Pick<
  NodeContext,
  'memberId' | 'raft' | 'limits' | 'stateMachine' | 'transport'
>

/**
 * Handles proposals forwarded to this leader. Messages may be duplicated; each is accepted at most
 * once, and only in its own term. A rejection guarantees that no copy was or will be accepted.
 * Without that guarantee, no reply is sent.
 */
export class ForwardedProposals {
  readonly #options: ForwardedProposalsOptions
  readonly #duplicates = new DuplicateFilter()
  /** The term at startup. Proposals accepted before the restart are not remembered. */
  readonly #startTerm: number
  /** The highest term seen in a message. */
  #seenTerm: number

  constructor(options: ForwardedProposalsOptions) {
    this.#options = options
    this.#startTerm = options.raft.status().term
    this.#seenTerm = this.#startTerm
  }

  /** Handles a message. Returns why it is invalid, or undefined. */
  receive(message: ProposalsMessage): string | undefined {
    const ids = idsOf(message)
    if (ids === undefined) return 'proposal IDs do not match the sender'
    const { term, role } = this.#options.raft.status()
    if (message.term > term) return 'addressed to the leader of a later term'
    if (!this.#isFirst(message, ids)) return undefined
    const leads = role === 'leader' && message.term === term
    const problem = leads ? this.#validate(message) : undefined
    if (problem !== undefined) return problem
    const rejection = leads ? this.#propose(message) : 'no-leader'
    if (rejection !== undefined) this.#reject(message, ids, rejection)
    return undefined
  }

  #validate({ payloads }: ProposalsMessage): string | undefined {
    const { stateMachine } = this.#options
    for (const payload of payloads) {
      const problem = stateMachine.validate?.(payloadOf(asBuffer(payload)))
      if (problem !== undefined) return problem
    }
    return undefined
  }

  /** Whether the message is guaranteed not to be a duplicate. */
  #isFirst({ from, term }: ProposalsMessage, { run, counters }: ProposalIds): boolean {
    if (term <= this.#startTerm || term < this.#seenTerm) return false
    if (term > this.#seenTerm) this.#duplicates.clear()
    this.#seenTerm = term
    return this.#duplicates.isFirst(`${from}/${run}`, counters[0] ?? 0)
  }

  #propose({ from, payloads }: ProposalsMessage): RejectionReason | undefined {
    const { raft, limits } = this.#options
    if (isOverloaded(raft.logStatus, limits)) return 'too-many-requests'
    const { outcome } = raft.propose(
      payloads.map((data) => ({ data })),
      from,
    )
    if (outcome === 'accepted') return undefined
    return outcome === 'too-much-uncommitted' ? 'too-many-requests' : 'no-leader'
  }

  #reject(
    { from }: ProposalsMessage,
    { run, counters }: ProposalIds,
    reason: RejectionReason,
  ): void {
    const { memberId, transport } = this.#options
    transport?.send([
      { type: 'proposals-refused', from: memberId, to: from, run, counters, reason },
    ])
  }
}

/**
 * Returns the run and counters, or undefined unless all proposals come from a single run of the
 * sender.
 */
function idsOf({ from, payloads }: ProposalsMessage): ProposalIds | undefined {
  const ids = payloads.map(proposalIdOf)
  const run = ids[0]?.run
  if (run === undefined) return undefined
  const counters: number[] = []
  for (const id of ids) {
    if (id === undefined || id.memberId !== from || id.run !== run) return undefined
    counters.push(id.counter)
  }
  return { run, counters }
}

/** Messages remembered per sender, to tolerate reordering. */
const maxRemembered = 1024
/** A member that restarts counts as a new sender. */
const maxSenders = 64

interface Sender {
  /** Sequence numbers up to this one are treated as seen. */
  floor: number
  readonly seen: Set<number>
}

/**
 * Detects duplicates by per-sender, wrapping 32-bit sequence numbers. A message reordered beyond
 * the window is dropped as a duplicate.
 */
export class DuplicateFilter {
  readonly #senders = new Map<string, Sender>()

  isFirst(name: string, number: number): boolean {
    const sender = this.#sender(name, number)
    if (!isAfter(number, sender.floor) || sender.seen.has(number)) return false
    sender.seen.add(number)
    if (sender.seen.size > maxRemembered) this.#raiseFloor(sender)
    return true
  }

  clear(): void {
    this.#senders.clear()
  }

  #sender(name: string, number: number): Sender {
    const known = this.#senders.get(name)
    if (known !== undefined) {
      // Keeps the map in order of last use, because a forgotten sender's copy would be accepted.
      this.#senders.delete(name)
      this.#senders.set(name, known)
      return known
    }
    const [oldest] = this.#senders.keys()
    if (this.#senders.size === maxSenders && oldest !== undefined) this.#senders.delete(oldest)
    const sender = { floor: (number - 0x4000_0000) >>> 0, seen: new Set<number>() }
    this.#senders.set(name, sender)
    return sender
  }

  #raiseFloor(sender: Sender): void {
    const { floor, seen } = sender
    const ahead = [...seen].sort((left, right) => ((left - floor) >>> 0) - ((right - floor) >>> 0))
    for (const number of ahead.slice(0, maxRemembered / 2)) {
      seen.delete(number)
      sender.floor = number
    }
  }
}

function isAfter(number: number, floor: number): boolean {
  const ahead = (number - floor) >>> 0
  return ahead > 0 && ahead < 0x8000_0000
}
