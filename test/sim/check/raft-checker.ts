import type { PeerMessage } from '../../../src/consensus/driver/index.js'
import { type Entry, Raft, type Ready } from '../../../src/consensus/raft/index.js'
import type { RaftState } from '../../../src/consensus/raft/raft-state.js'
import { ConfigurationModel } from './configuration-model.js'
import { coreOf } from './core-of.js'
import { patch } from './patch.js'
import { assert } from './violation.js'

/** The Raft state of one incarnation of a member. */
interface Life {
  readonly raft: Raft
  readonly core: RaftState
  term: number
  commit: number
  applied: number
  /** The term in which it was the leader at the last check, or 0. */
  ledTerm: number
}

/** The state that a previous incarnation reported as durable. */
interface Left {
  readonly stable: number
  readonly firstIndex: number
  readonly terms: readonly (number | undefined)[]
}

interface Committed {
  readonly term: number
  readonly data: Uint8Array
  /** The term of the first member to report the commit. */
  readonly inTerm: number
}

/**
 * Checks Raft's safety properties (figure 3 of the paper), and that state reported as durable
 * survives a restart. Runs whenever any core produces output.
 */
export class RaftChecker {
  /** Entries that any member has reported as committed, by index. */
  private readonly committed = new Map<number, Committed>()
  private readonly leaders = new Map<number, bigint>()
  private readonly votes = new Map<string, bigint>()
  /**
   * The previous term and the entry, keyed by index and term. Log Matching holds if all members
   * agree on each.
   */
  private readonly places = new Map<string, { readonly before: number; readonly entry: Entry }>()
  private readonly lives = new Map<bigint, Life>()
  private readonly left = new Map<bigint, Left>()
  /** The members that have lost their disks. What they had acknowledged stays in {@link left}. */
  private readonly wiped = new Set<bigint>()
  private readonly members: ConfigurationModel
  private readonly promisedTerms = new Map<bigint, number>()
  /** The number of successful elections. */
  get elections(): number {
    return this.leaders.size
  }

  constructor(initialMembers: readonly bigint[]) {
    this.members = new ConfigurationModel(initialMembers)
  }

  /** Whether the member's removal is committed. */
  wasRemoved(member: bigint): boolean {
    return this.members.wasRemoved(member)
  }

  /** Starts observing every core in the process. Returns a function that stops it. */
  watchAll(onBroken: (error: unknown) => void): () => void {
    const guarded = (check: () => void) => {
      try {
        check()
      } catch (error) {
        onBroken(error)
      }
    }
    // Inspect a core before its first action, while its state is exactly what it loaded from disk.
    const ends = (['step', 'tick', 'campaign'] as const).map((name) =>
      patch<(this: Raft, ...args: unknown[]) => void>(Raft.prototype, name, (original) => {
        const notice = (raft: Raft) => guarded(() => this.observe(raft))
        return function (...args) {
          notice(this)
          original.apply(this, args)
        }
      }),
    )
    const watchReady = patch<(this: Raft) => Ready>(Raft.prototype, 'ready', (original) => {
      const look = (raft: Raft, ready: Ready) => guarded(() => this.taken(raft, ready))
      return function () {
        const ready = original.call(this)
        look(this, ready)
        return ready
      }
    })
    return () => {
      watchReady()
      for (const end of ends.reverse()) end()
    }
  }

  /** Records that a member's process has stopped, for any reason. */
  ended(member: bigint): void {
    const life = this.lives.get(member)
    if (life === undefined) return
    this.lives.delete(member)
    const { log } = life.core
    const { firstIndex, stable } = log
    const terms: (number | undefined)[] = []
    for (let index = firstIndex; index <= stable; index++) terms.push(log.termAt(index))
    this.left.set(member, { stable, firstIndex, terms })
  }

  /**
   * Records that a member, whose process has stopped, has lost its disk. It may start again under
   * its ID if it reaches no peer that remembers it, but must never take part in Raft.
   */
  lostDisk(member: bigint): void {
    this.wiped.add(member)
  }

  sent(message: PeerMessage): void {
    assert(
      !this.wiped.has(message.from),
      `${message.from} sent a ${message.type} after losing its disk`,
    )
    if (message.type !== 'vote-response' && message.type !== 'append-response') return
    const { from, to, term, reject } = message
    const promised = this.promisedTerms.get(from) ?? 0
    this.promisedTerms.set(from, Math.max(promised, term))
    if (message.type !== 'vote-response' || reject) return
    const vote = `${from} in term ${term}`
    const known = this.votes.get(vote) ?? to
    assert(known === to, `${vote} voted for ${to} after voting for ${known}`)
    this.votes.set(vote, to)
  }

  private taken(raft: Raft, ready: Ready): void {
    const life = this.observe(raft)
    if (life === undefined) return
    const { id } = life.core
    this.checkMonotonic(id, life)
    this.checkMatching(life.core, ready.entries)
    if (life.core.role === 'leader') this.checkLeader(id, life.core)
    this.checkOneChange(life.core, ready.entries)
    this.checkCommitRule(id, life)
    this.checkCommitted(id, life)
    for (const { index, term, data } of ready.committedEntries) {
      const known = this.committed.get(index)
      const same = known?.term === term && sameBytes(known.data, data)
      assert(same, `${id} applied an entry at index ${index} that differs from the committed one`)
      const stored = life.core.log.stable >= index
      assert(stored, `${id} applied index ${index} before persisting it`)
    }
  }

  /** Returns undefined for a member that has lost its disk, which must stay empty. */
  private observe(raft: Raft): Life | undefined {
    const core = coreOf(raft)
    if (this.wiped.has(core.id)) {
      const isEmpty = core.term === 0 && core.log.lastIndex === 0
      assert(isEmpty, `${core.id} accepted a term or entries after losing its disk`)
      return undefined
    }
    const known = this.lives.get(core.id)
    if (known?.raft === raft) return known
    const life = { raft, core, term: 0, commit: 0, applied: 0, ledTerm: 0 }
    this.lives.set(core.id, life)
    this.checkRestart(core.id, core)
    return life
  }

  private checkRestart(id: bigint, { log, term }: RaftState): void {
    const promised = this.promisedTerms.get(id) ?? 0
    assert(
      term >= promised,
      `${id} sent messages in term ${promised} but restarted in term ${term}`,
    )
    const left = this.left.get(id)
    if (left === undefined) return
    assert(log.lastIndex >= left.stable, `${id} has lost entries up to ${left.stable}`)
    left.terms.forEach((before, at) => {
      const index = left.firstIndex + at
      const found = log.termAt(index)
      const kept = before === undefined || found === undefined || found === before
      assert(
        kept,
        `${id} persisted term ${before} at index ${index} but restarted with term ${found}`,
      )
    })
  }

  private checkMonotonic(id: bigint, life: Life): void {
    const { term, log } = life.core
    assert(term >= life.term, `the term of ${id} regressed to ${term}`)
    assert(log.commit >= life.commit, `the commit index of ${id} regressed to ${log.commit}`)
    assert(log.applied >= life.applied, `the applied index of ${id} regressed to ${log.applied}`)
    assert(log.applied <= log.commit, `${id} applied uncommitted index ${log.applied}`)
    life.term = term
    life.applied = log.applied
  }

  private checkMatching({ id, log }: RaftState, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const place = `${entry.index} in term ${entry.term}`
      const before = log.termAt(entry.index - 1)
      if (before === undefined) continue
      const known = this.places.get(place)
      if (known === undefined) {
        this.places.set(place, { before, entry })
        continue
      }
      const same = known.before === before && sameBytes(known.entry.data, entry.data)
      assert(same, `the log of ${id} diverges at ${place}`)
    }
  }

  private checkLeader(id: bigint, core: RaftState): void {
    const known = this.leaders.get(core.term)
    assert(
      known === undefined || known === id,
      `${id} and ${known} are both leaders in term ${core.term}`,
    )
    if (known !== undefined) return
    this.leaders.set(core.term, id)
    for (const [index, committed] of this.committed) this.checkHas(core, index, committed)
  }

  /**
   * A leader may change the membership only after applying the previous change (Raft thesis, 4.1).
   */
  private checkOneChange({ id, role, term, log }: RaftState, entries: readonly Entry[]): void {
    const own = entries.filter((entry) => entry.term === term && entry.kind === 'configuration')
    const pending = own.filter(({ index }) => index > log.applied)
    assert(role !== 'leader' || pending.length < 2, `${id} has two membership changes in progress`)
  }

  /**
   * A leader commits by counting replicas only for entries of its own term. Earlier entries commit
   * indirectly.
   */
  private checkCommitRule(id: bigint, life: Life): void {
    const { role, term, log } = life.core
    const led = life.ledTerm === term
    life.ledTerm = role === 'leader' ? term : 0
    if (!led || log.commit === life.commit) return
    const found = log.termAt(log.commit)
    assert(
      found === term,
      `leader ${id} of term ${term} committed index ${log.commit} from term ${found}`,
    )
  }

  /** Leader Completeness: a leader has every entry committed in earlier terms. */
  private checkHas({ id, term, log }: RaftState, index: number, committed: Committed): void {
    if (committed.inTerm >= term || index < log.firstIndex) return
    const has = log.termAt(index) === committed.term
    assert(has, `leader ${id} of term ${term} lacks committed entry ${index}`)
  }

  private checkCommitted(id: bigint, life: Life): void {
    const { log, term: inTerm } = life.core
    for (let index = life.commit + 1; index <= log.commit; index++) {
      const known = this.committed.get(index)
      const term = log.termAt(index)
      if (term === undefined || index < log.firstIndex) continue
      if (known !== undefined) {
        assert(known.term === term, `${id} committed a conflicting entry at index ${index}`)
        continue
      }
      const [entry] = log.slice(index, index, 0)
      assert(entry !== undefined, `${id} committed an entry that is not in its log`)
      const isSafe = this.members.isQuorum(life.applied, (id) => this.isOnDisk(id, index, term))
      assert(isSafe, `${id} committed index ${index} before a quorum persisted it`)
      for (const promoted of this.members.committed(entry)) {
        const isEmpty = !this.lives.has(promoted) && !this.left.has(promoted)
        assert(!isEmpty, `${promoted} was promoted before it had any data`)
      }
      const committed = { term, data: entry.data, inTerm }
      this.committed.set(index, committed)
      for (const { core } of this.lives.values()) {
        if (core.role === 'leader') this.checkHas(core, index, committed)
      }
    }
    life.commit = log.commit
  }

  private isOnDisk(voter: bigint, index: number, term: number): boolean {
    const life = this.lives.get(voter)
    if (life !== undefined) {
      const { log } = life.core
      return index < log.firstIndex || (index <= log.stable && log.termAt(index) === term)
    }
    const left = this.left.get(voter)
    if (left === undefined) return false
    return index < left.firstIndex || left.terms[index - left.firstIndex] === term
  }
}

function sameBytes(left: Uint8Array, right: Uint8Array): boolean {
  return left === right || Buffer.compare(left, right) === 0
}
