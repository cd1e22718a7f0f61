import { isDeepStrictEqual } from 'node:util'
import type { Random } from '../../../src/base/random.js'
import {
  type Configuration,
  changed,
  decodeChange,
  defaultRaftLimits,
  type Entry,
  type HardState,
  initialHardState,
  type LogPosition,
  type MemberId,
  type Message,
  Raft,
  type RaftLimits,
  type Ready,
  type SnapshotMetadata,
} from '../../../src/consensus/raft/index.js'

/**
 * A manually driven cluster: the test decides when messages arrive and writes become durable.
 * {@link SafetyChecks} checks every step.
 */
export class Cluster {
  readonly members = new Map<MemberId, TestMember>()
  readonly safety = new SafetyChecks(this.members)
  /** In-flight messages, oldest first. */
  network: Message[] = []

  add(options: TestMemberOptions): TestMember {
    const member = new TestMember(options)
    this.members.set(options.id, member)
    this.safety.restarted(member)
    const commit = options.hardState?.commit ?? 0
    this.safety.assumeCommitted((options.entries ?? []).filter((entry) => entry.index <= commit))
    return member
  }

  member(id: MemberId): TestMember {
    const member = this.members.get(id)
    if (member === undefined) throw new Error(`no member ${id}`)
    return member
  }

  takeReady(member: TestMember): Ready {
    const ready = member.takeReady()
    this.safety.readyTaken(member, ready)
    this.#send(member, ready.messages)
    return ready
  }

  /** Makes a member's oldest write durable and returns the messages it releases. */
  persist(member: TestMember): readonly Message[] {
    const messages = member.persist()
    this.#send(member, messages)
    return messages
  }

  deliver(message: Message): void {
    const { raft } = this.member(message.to)
    const problem = raft.validate(message)
    if (problem !== undefined && problem !== 'sender is not a member') {
      throw new Error(`a ${message.type} that a member sent is refused: ${problem}`)
    }
    raft.step(message)
  }

  restart(member: TestMember, applied: number): void {
    member.restart(applied)
    this.safety.restarted(member)
  }

  #send(member: TestMember, messages: readonly Message[]): void {
    for (const message of messages) {
      this.safety.sent(message)
      if (message.to === member.id) member.raft.step(message)
      else this.network.push(message)
    }
  }
}

/** The state that survives a crash. */
export interface Disk {
  previous: LogPosition
  entries: Entry[]
  hardState: HardState
}

/** A Ready's write, and the messages sent once it is durable. */
export interface Write {
  readonly snapshot: SnapshotMetadata | undefined
  readonly entries: readonly Entry[]
  readonly hardState: HardState | undefined
  readonly messages: readonly Message[]
}

export interface TestMemberOptions {
  readonly id: MemberId
  readonly configuration: Configuration
  readonly random: Random
  readonly electionTicks?: number
  readonly limits?: Partial<RaftLimits>
  readonly hardState?: HardState
  readonly entries?: readonly Entry[]
  readonly preVote?: boolean
  readonly checkQuorum?: boolean
  readonly validateChanges?: boolean
  readonly deferCommitUpdates?: boolean
  /** Called at each start, which can be with another release. */
  readonly earlyCommit?: () => boolean
}

/** A member with its disk and state machine. The test performs each driver step. */
export class TestMember {
  readonly id: MemberId
  readonly disk: Disk
  readonly #options: TestMemberOptions
  raft: Raft
  /** The writes that are not durable yet, oldest first. */
  writes: Write[] = []
  /** The on-disk log once all pending writes are durable. */
  log: Entry[] = []
  previous: LogPosition = { index: 0, term: 0 }
  /** The state machine: the applied index, and each configuration keyed by its entry's index. */
  applied = 0
  readonly configurations = new Map<number, Configuration>()
  /** Committed entries to apply. */
  unapplied: Entry[] = []
  /** Committed entries are applied only when the test calls {@link apply}. */
  appliesByHand = false
  /** The configurations since the last Ready, the current one last. */
  recentConfigurations: Configuration[] = []

  constructor(options: TestMemberOptions) {
    this.id = options.id
    this.#options = options
    this.disk = {
      previous: { index: 0, term: 0 },
      entries: [...(options.entries ?? [])],
      hardState: options.hardState ?? initialHardState,
    }
    this.configurations.set(0, options.configuration)
    this.raft = this.#start(0)
  }

  /** Takes the next Ready: its write is added to `writes`, and its committed entries are applied. */
  takeReady(): Ready {
    const ready = this.raft.ready()
    const { snapshot, entries, hardState, messagesAfterPersist: messages } = ready
    if (
      snapshot !== undefined ||
      entries.length > 0 ||
      hardState !== undefined ||
      messages.length > 0
    ) {
      this.writes.push({ snapshot, entries, hardState, messages })
    }
    if (snapshot !== undefined) {
      this.previous = { index: snapshot.index, term: snapshot.term }
      this.log = []
      this.unapplied = []
    }
    this.log = appended(this.log, entries)
    this.unapplied.push(...ready.committedEntries)
    if (!this.appliesByHand) this.apply()
    return ready
  }

  apply(): void {
    for (const entry of this.unapplied) {
      if (entry.index <= this.applied) continue
      this.applied = entry.index
      if (entry.kind === 'configuration') this.#configure(entry)
    }
    if (this.unapplied.length > 0) this.raft.applied(this.applied)
    this.unapplied = []
  }

  #configure(entry: Entry): void {
    const before = this.configurationAt(entry.index - 1)
    const after = changed(before, decodeChange(entry.data)) ?? before
    // Raft may already have accepted a later snapshot, whose configuration it keeps.
    const expected = this.raft.configurationIndex > entry.index ? this.raft.configuration : after
    const configuration = this.raft.applyConfigurationChange(entry)
    demand(isDeepStrictEqual(configuration, expected), `the result of change ${entry.index}`)
    this.recentConfigurations.push(configuration)
    this.configurations.set(entry.index, after)
  }

  /** The configuration after `index` was applied. */
  configurationAt(index: number): Configuration {
    const places = [...this.configurations.keys()].filter((place) => place <= index)
    return this.configurations.get(Math.max(...places)) as Configuration
  }

  /** Makes the oldest write durable. Returns the messages that waited for it. */
  persist(): readonly Message[] {
    const write = this.writes.shift()
    if (write === undefined) return []
    const { snapshot, entries, hardState, messages } = write
    if (snapshot !== undefined) {
      this.disk.previous = { index: snapshot.index, term: snapshot.term }
      this.configurations.set(snapshot.index, snapshot.configuration)
      this.disk.entries = []
    }
    this.disk.entries = appended(this.disk.entries, entries)
    if (hardState !== undefined) this.disk.hardState = hardState
    const last = entries.at(-1) ?? snapshot
    if (last !== undefined) this.raft.persisted(last.index, last.term)
    if (snapshot !== undefined) {
      this.applied = Math.max(this.applied, snapshot.index)
      this.raft.applied(this.applied)
    }
    return messages
  }

  /** Drops the log up to `index`, in memory and on disk. */
  compact(index: number): void {
    const term = this.log.find((entry) => entry.index === index)?.term
    if (term === undefined) return
    this.raft.compact(index)
    this.previous = { index, term }
    this.disk.previous = this.previous
    this.log = this.log.filter((entry) => entry.index > index)
    this.disk.entries = this.disk.entries.filter((entry) => entry.index > index)
  }

  /** A snapshot of the state machine at `index`, which must still be in the log. */
  snapshot(index = this.applied): SnapshotMetadata {
    const term =
      index === this.previous.index
        ? this.previous.term
        : this.log.find((entry) => entry.index === index)?.term
    if (term === undefined) throw new Error(`no entry ${index}`)
    return { index, term, configuration: this.configurationAt(index) }
  }

  /** Crashes and restarts, keeping the state machine's state up to `applied`. */
  restart(applied: number): void {
    this.raft = this.#start(Math.max(applied, this.disk.previous.index))
  }

  #start(applied: number): Raft {
    this.applied = applied
    this.writes = []
    this.unapplied = []
    for (const index of this.configurations.keys()) {
      if (index > applied) this.configurations.delete(index)
    }
    this.recentConfigurations = [this.configurationAt(applied)]
    this.disk.entries = this.disk.entries.map(({ attachment: _, ...entry }) => entry)
    this.log = [...this.disk.entries]
    this.previous = this.disk.previous
    return new Raft({
      id: this.id,
      electionTicks: this.#options.electionTicks ?? 10,
      heartbeatTicks: 1,
      random: this.#options.random,
      preVote: this.#options.preVote ?? false,
      checkQuorum: this.#options.checkQuorum ?? false,
      validateChanges: this.#options.validateChanges ?? true,
      deferCommitUpdates: this.#options.deferCommitUpdates ?? false,
      earlyCommit: this.#options.earlyCommit?.() ?? false,
      configuration: this.configurationAt(applied),
      hardState: this.disk.hardState,
      log: { previous: this.disk.previous, entries: this.disk.entries },
      applied,
      limits: { ...defaultRaftLimits, ...this.#options.limits },
    })
  }
}

/** Appends entries, truncating the log at the first one's index. */
function appended(log: Entry[], entries: readonly Entry[]): Entry[] {
  const [first] = entries
  if (first === undefined) return log
  return [...log.filter((entry) => entry.index < first.index), ...entries]
}

/**
 * Checks Raft's safety properties (Raft paper, figure 3) against what members store, send and
 * apply: one leader and one vote per term, log matching, durability of committed entries, and
 * linearizable reads.
 */
export class SafetyChecks {
  readonly #members: ReadonlyMap<MemberId, TestMember>
  readonly #leaders = new Map<number, MemberId>()
  readonly #votes = new Map<string, MemberId>()
  /** Committed entries by index, each with the term in which it was first seen committed. */
  readonly #committed = new Map<number, { readonly entry: Entry; readonly inTerm: number }>()
  readonly #configurations = new Map<number, Configuration>()
  readonly #reads = new Map<number, number>()
  readonly #seen = new Map<MemberId, { term: number; commit: number; applied: number }>()

  constructor(members: ReadonlyMap<MemberId, TestMember>) {
    this.#members = members
  }

  get committedIndex(): number {
    return this.#committed.size
  }

  /** For tests that start with a non-empty log. */
  assumeCommitted(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#committed.set(entry.index, { entry, inTerm: entry.term })
    }
  }

  restarted(member: TestMember): void {
    const { term, commit, applied } = member.raft.status()
    const before = this.#seen.get(member.id)
    if (before !== undefined) demand(term <= before.term, 'a restart invents no term')
    this.#seen.set(member.id, { term, commit, applied })
  }

  readRequested(requestId: number): void {
    this.#reads.set(requestId, this.committedIndex)
  }

  readyTaken(member: TestMember, ready: Ready): void {
    this.#checkMonotonic(member)
    const { term, role, commit } = member.raft.status()
    if (role === 'leader') {
      const known = this.#leaders.get(term)
      demand(known === undefined || known === member.id, `one leader in term ${term}`)
      this.#leaders.set(term, member.id)
      if (known === undefined) this.#checkCompleteness(member)
    }
    for (const entry of member.log) {
      if (entry.index <= commit) this.#checkCommitted(member, entry)
    }
    for (const entry of ready.committedEntries) {
      this.#checkCommitted(member, entry)
      demand(
        member.disk.entries.some((stored) => same(stored, entry)),
        `${entry.index} is stored where it is applied`,
      )
    }
    for (const read of ready.readStates) {
      const least = this.#reads.get(read.requestId) ?? Number.POSITIVE_INFINITY
      demand(read.index >= least, `read ${read.requestId} sees what was committed before it`)
    }
    this.#checkMatching()
    this.#checkConfiguration(member)
    // A snapshot changes the configuration too, without an entry.
    member.recentConfigurations = [member.raft.configuration]
  }

  sent(message: Message): void {
    if (message.type !== 'vote-response' || message.reject) return
    const key = `${message.from} in ${message.term}`
    const known = this.#votes.get(key)
    demand(known === undefined || known === message.to, `one vote of ${key}`)
    this.#votes.set(key, message.to)
  }

  /** Members that have applied the same index have the same configuration, from entries or from a snapshot. */
  #checkConfiguration(member: TestMember): void {
    const { raft, applied } = member
    for (const [index, configuration] of member.configurations) {
      // A test may begin with members of different configurations.
      if (index === 0) continue
      const known = this.#configurations.get(index) ?? configuration
      demand(isDeepStrictEqual(known, configuration), `one configuration at ${index}`)
      this.#configurations.set(index, known)
    }
    if (member.writes.some(({ snapshot }) => snapshot !== undefined)) return
    const expected = member.configurationAt(applied)
    demand(
      isDeepStrictEqual(raft.configuration, expected),
      `the configuration is that of ${applied}`,
    )
  }

  #checkMonotonic(member: TestMember): void {
    const { term, commit, applied } = member.raft.status()
    const before = this.#seen.get(member.id) ?? { term: 0, commit: 0, applied: 0 }
    demand(term >= before.term, 'the term never decreases')
    demand(commit >= before.commit, 'the commit index never decreases')
    demand(applied >= before.applied, 'the applied index never decreases')
    demand(applied <= commit, 'only committed entries are applied')
    this.#seen.set(member.id, { term, commit, applied })
  }

  /** A new leader has all entries that were committed in earlier terms. Leaders of later terms may have committed more. */
  #checkCompleteness(leader: TestMember): void {
    const { term } = leader.raft.status()
    for (const [index, { entry, inTerm }] of this.#committed) {
      if (index <= leader.previous.index || inTerm >= term) continue
      demand(
        leader.log.some((own) => same(own, entry)),
        `leader ${leader.id} has committed entry ${index}`,
      )
    }
  }

  #checkCommitted({ recentConfigurations, raft }: TestMember, entry: Entry): void {
    const known = this.#committed.get(entry.index)
    if (known !== undefined) {
      demand(same(known.entry, entry), `all commit the same at ${entry.index}`)
      return
    }
    // A follower that commits early may not have applied the last change before the entry.
    const changedAt = Math.max(...[...this.#configurations.keys()].filter((at) => at < entry.index))
    const configurations = recentConfigurations.concat(this.#configurations.get(changedAt) ?? [])
    const durable = configurations.some((each) => this.#isOnQuorum(each, entry))
    demand(durable, `${entry.index} is durable on a quorum`)
    this.#committed.set(entry.index, { entry, inTerm: raft.status().term })
  }

  /** Voters outside the test are assumed to have the entry. */
  #isOnQuorum({ voters, votersOutgoing }: Configuration, entry: Entry): boolean {
    return [voters, votersOutgoing].every((half) => {
      const copies = half.filter((voter) => this.#isStored(voter, entry)).length
      return half.length === 0 || copies * 2 > half.length
    })
  }

  #isStored(voter: MemberId, entry: Entry): boolean {
    const disk = this.#members.get(voter)?.disk
    if (disk === undefined) return true
    return disk.previous.index >= entry.index || disk.entries.some((other) => same(other, entry))
  }

  #checkMatching(): void {
    const logs = [...this.#members.values()].map((member) => member.log)
    for (const [at, left] of logs.entries()) {
      for (const right of logs.slice(at + 1)) checkPair(left, right)
    }
  }
}

/** Log matching: logs that share an entry's index and term are identical up to that entry. */
function checkPair(left: readonly Entry[], right: readonly Entry[]): void {
  const rightAt = new Map(right.map((entry) => [entry.index, entry]))
  let agree = false
  for (const entry of [...left].reverse()) {
    const other = rightAt.get(entry.index)
    if (other === undefined) continue
    agree ||= other.term === entry.term
    if (agree) demand(same(entry, other), `logs match up to ${entry.index}`)
  }
}

function same(left: Entry, right: Entry): boolean {
  return (
    left.index === right.index &&
    left.term === right.term &&
    Buffer.compare(left.data, right.data) === 0
  )
}

function demand(condition: boolean, promise: string): void {
  if (!condition) throw new Error(`broken promise: ${promise}`)
}
