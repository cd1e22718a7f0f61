import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished } from 'vitest'
import {
  configurationOf,
  decodeChange,
  type MemberId,
  type Message,
  membersOf,
  noMember,
  type Ready,
} from '../../../src/consensus/raft/index.js'
import {
  learnerCommitsEarly,
  readAtLeaderCommit,
} from '../../sim/planted-bugs/early-commit-bugs.js'
import { cases } from '../../support/effort.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Cluster, type TestMember } from './cluster.js'

const event = fc.tuple(fc.nat(221), fc.nat(999), fc.nat(999))
// Without `noBias` most runs would be too short for anything to happen.
const run = fc.noBias(fc.array(event, { maxLength: 2_000, size: 'max' }))

/** Fewer runs would not reach the counts that are expected below. */
const runs = Math.max(60, cases(150))

describe('a cluster with random faults', () => {
  it("preserves Raft's safety properties and recovers when the faults stop", async () => {
    const seen = {
      elections: 0,
      replacedTails: 0,
      reads: 0,
      committed: 0,
      snapshots: 0,
      changes: 0,
      joint: 0,
      earlyCommits: 0,
    }
    await fc.assert(
      fc.property(fc.nat(), run, (seed, events) => {
        const cluster = new RandomCluster(seed)
        for (const each of events) cluster.perform(each)
        for (const name of Object.keys(seen)) seen[name] += cluster.seen[name]
        cluster.heal()
      }),
      // Shrinking thousands of events takes so long that a failure looks like a hang.
      { endOnFailure: true, numRuns: runs },
    )
    // An idle cluster would pass the safety checks trivially.
    expect(seen.elections).toBeGreaterThan(100)
    expect(seen.replacedTails).toBeGreaterThan(10)
    expect(seen.reads).toBeGreaterThan(75)
    expect(seen.changes).toBeGreaterThan(100)
    expect(seen.joint).toBeGreaterThan(15)
    expect(seen.snapshots).toBeGreaterThan(2)
    expect(seen.committed).toBeGreaterThan(500)
    expect(seen.earlyCommits).toBeGreaterThan(20)
  })

  it.each([
    [readAtLeaderCommit.name, readAtLeaderCommit, /sees what was committed before it/],
    [learnerCommitsEarly.name, learnerCommitsEarly, /is durable on a quorum/],
  ])('finds a planted bug: %s', async (_name, { inject }, violation) => {
    onTestFinished(inject())
    const isSafe = fc.property(fc.nat(), run, (seed, events) => {
      const cluster = new RandomCluster(seed)
      for (const each of events) cluster.perform(each)
    })
    const search = fc.assert(isSafe, { endOnFailure: true, numRuns: 1000, seed: 1 })
    expect(await search.catch(({ cause }) => String(cause))).toMatch(violation)
  })
})

/** An event kind and two random parameters. */
type RandomEvent = readonly [kind: number, first: number, second: number]

const voters = [1n, 2n, 3n]
const ids = [...voters, 4n, 5n]
const electionTicks = 5
/** Enough to elect a leader in spite of split votes, and to bring every log up to date. */
const healingRounds = 400

/**
 * A cluster in which messages are lost, repeated and reordered, disks are slow and members crash. Depending on the seed
 * it has three fixed members, or five that are added and removed, with or without PreVote and CheckQuorum.
 * With some seeds, a member can start on a release without early commit.
 */
class RandomCluster {
  readonly #cluster = new Cluster()
  readonly #members: readonly TestMember[]
  /** The partitioned member. Messages to and from it are held back. */
  #isolated: MemberId = noMember
  /** In-flight snapshots and their senders. */
  #snapshots: { readonly member: TestMember; readonly to: MemberId }[] = []
  readonly #changes: boolean
  #proposals = 0
  #reads = 0
  /** Event counts, used to check that the test is not vacuous. */
  readonly seen = {
    elections: 0,
    replacedTails: 0,
    reads: 0,
    committed: 0,
    snapshots: 0,
    changes: 0,
    joint: 0,
    earlyCommits: 0,
  }

  constructor(seed: number) {
    const configuration = configurationOf(voters)
    this.#changes = seed % 3 !== 0
    const releases = seededRandom(seed)
    const present = this.#changes ? ids : voters
    this.#members = present.map((id) =>
      this.#cluster.add({
        id,
        configuration,
        electionTicks,
        preVote: seed % 2 === 1,
        checkQuorum: seed % 4 >= 2,
        deferCommitUpdates: seed % 7 < 3,
        earlyCommit: () => seed % 5 < 3 || releases.below(3) > 0,
        random: seededRandom(seed * 31 + Number(id)),
        limits: {
          maxAppendBytes: 6,
          maxCommittedBytes: 6,
          maxUncommittedBytes: 40,
          maxAppendsInFlight: 3,
          maxBytesInFlight: 12,
        },
      }),
    )
  }

  perform([kind, first, second]: RandomEvent): void {
    const member = this.#members[first % this.#members.length] as TestMember
    if (kind < 45) this.#deliverOne(second)
    else if (kind < 90) this.#take(member)
    else if (kind < 130) this.#cluster.persist(member)
    else if (kind < 145) this.#work(member)
    else if (kind < 160) this.#propose(member, 1 + (second % 3))
    else if (kind < 172) member.raft.tick()
    else if (kind < 173) member.raft.transferLeadership(ids[second % 5] as MemberId)
    else if (kind < 175) this.#tickUntilCampaign(member)
    else if (kind < 182) this.#deliverAll()
    else if (kind < 186) this.#read(member)
    else if (kind < 190) this.#loseOne(second)
    else if (kind < 193) this.#repeatOne(second)
    else if (kind < 196) this.#crash(member, second)
    else if (kind < 197) this.#compact(member)
    else if (kind < 198) this.#endSnapshot(second)
    else if (kind < 199) this.#isolated = second % 2 === 0 ? member.id : noMember
    else if (kind < 200) this.#calm()
    else if (kind < 204) this.#change(member, second)
    else if (kind < 206) member.appliesByHand = !member.appliesByHand
    else if (kind < 211) member.apply()
    else if (kind < 213) this.#exchangeHeartbeats()
    else if (kind < 219) this.#replicateTo(member)
    else if (kind < 221) this.#stallDisks()
    else if (second % 2 === 0) member.raft.forgetLeader()
    else member.raft.reportDown(member.raft.status().leaderId)
  }

  /** Clears all faults and runs until all members have applied the same entries. */
  heal(): void {
    this.#isolated = noMember
    for (const member of this.#members) {
      member.appliesByHand = false
      member.apply()
    }
    for (let round = 0; round < healingRounds; round++) {
      while (this.#snapshots.length > 0) this.#endSnapshot(0)
      for (const member of this.#present()) member.raft.tick()
      for (const member of this.#members) this.#leave(member)
      this.#calm()
      if (this.#agreed()) return
    }
    throw new Error('broken promise: a healed cluster becomes live')
  }

  /** The members of the latest configuration. Removed members have been shut down. */
  #present(): TestMember[] {
    const [newest] = [...this.#members].sort((left, right) => right.applied - left.applied)
    const members = newest === undefined ? [] : membersOf(newest.raft.configuration)
    return this.#members.filter((member) => members.includes(member.id))
  }

  #leave({ raft }: TestMember): void {
    const { votersOutgoing, autoLeave } = raft.configuration
    if (votersOutgoing.length === 0 || autoLeave) return
    raft.proposeConfigurationChange({ changes: [], transition: 'auto', context: new Uint8Array() })
  }

  #agreed(): boolean {
    const states = this.#present().map((member) => member.raft.status())
    const leaders = states.filter((state) => state.role === 'leader')
    const [leader] = leaders
    if (leaders.length !== 1 || leader === undefined) return false
    return states.every(
      ({ term, leaderId, applied }) =>
        term === leader.term && leaderId === leader.id && applied === leader.lastIndex,
    )
  }

  #take(member: TestMember): void {
    const expected = member.raft.hasReady()
    const lastIndex = member.log.at(-1)?.index ?? 0
    const ready = this.#cluster.takeReady(member)
    const something =
      ready.softState !== undefined ||
      ready.hardState !== undefined ||
      ready.snapshot !== undefined ||
      ready.entries.length > 0 ||
      ready.committedEntries.length > 0 ||
      ready.messages.length > 0 ||
      ready.messagesAfterPersist.length > 0 ||
      ready.readStates.length > 0 ||
      ready.snapshotTargets.length > 0
    if (expected !== something) throw new Error('broken promise: hasReady tells of work')
    for (const { attachment } of ready.committedEntries) {
      if (attachment !== undefined && attachment !== member.id) {
        throw new Error('broken promise: attachments stay with their proposer')
      }
    }
    this.#count(ready)
    if (ready.softState?.role === 'leader') this.seen.elections += 1
    if ((ready.entries[0]?.index ?? lastIndex + 1) <= lastIndex) this.seen.replacedTails += 1
    for (const to of ready.snapshotTargets) {
      member.raft.sendSnapshot(to, member.snapshot())
      this.#snapshots.push({ member, to })
    }
    this.seen.reads += ready.readStates.length
    const { committedIndex } = this.#cluster.safety
    const isFirst = committedIndex > this.seen.committed && ready.softState === undefined
    if (isFirst && member.raft.status().role === 'follower') this.seen.earlyCommits += 1
    this.seen.committed = committedIndex
  }

  #count({ committedEntries, snapshot }: Ready): void {
    if (snapshot !== undefined) this.seen.snapshots += 1
    for (const { kind, data } of committedEntries) {
      if (kind !== 'configuration') continue
      this.seen.changes += 1
      if (decodeChange(data).changes.length > 1) this.seen.joint += 1
    }
  }

  #work(member: TestMember): void {
    for (let turn = 0; member.raft.hasReady() || member.writes.length > 0; turn++) {
      // A Ready may have room for only one committed entry.
      if (turn > 100 + member.raft.logStatus.lastIndex) throw new Error('broken promise: work ends')
      if (member.raft.hasReady()) this.#take(member)
      while (member.writes.length > 0) this.#cluster.persist(member)
    }
  }

  #reaches({ from, to }: Message): boolean {
    return from !== this.#isolated && to !== this.#isolated
  }

  #deliverAll(to?: MemberId): void {
    const arrives = (message: Message) =>
      this.#reaches(message) && message.to === (to ?? message.to)
    const messages = this.#cluster.network.filter(arrives)
    this.#cluster.network = this.#cluster.network.filter((message) => !arrives(message))
    for (const message of messages) this.#cluster.deliver(message)
  }

  #calm(): void {
    for (let round = 0; round < 8; round++) {
      for (const member of this.#members) this.#work(member)
      this.#deliverAll()
    }
  }

  #leaders(): TestMember[] {
    return this.#members.filter(({ raft }) => raft.status().role === 'leader')
  }

  /** Early commit begins at the tick after a heartbeat response. */
  #exchangeHeartbeats(): void {
    for (const { raft } of this.#leaders()) raft.tick()
    this.#calm()
    for (const { raft } of this.#leaders()) raft.tick()
  }

  /** Stores a new entry on the leader and one member, and leaves the response in flight. */
  #replicateTo(member: TestMember): void {
    this.#propose(member, 1)
    for (const leader of this.#leaders()) {
      this.#work(leader)
      leader.raft.sendCommitUpdate()
      this.#work(leader)
    }
    this.#deliverAll(member.id)
    this.#work(member)
  }

  /** Only the leader stores a new entry, for long enough that it revokes its permits. */
  #stallDisks(): void {
    for (const leader of this.#leaders()) {
      this.#propose(leader, 1)
      for (let tick = 0; tick < 4; tick++) {
        this.#work(leader)
        leader.raft.tick()
        this.#work(leader)
        this.#deliverAll()
        for (const member of this.#members) this.#take(member)
        this.#deliverAll()
      }
    }
  }

  #pickMessage(number: number): Message | undefined {
    const { network } = this.#cluster
    const at = network.length === 0 ? 0 : number % network.length
    return network.splice(at, 1)[0]
  }

  #deliverOne(number: number): void {
    const message = this.#pickMessage(number)
    if (message === undefined) return
    if (this.#reaches(message)) this.#cluster.deliver(message)
    else this.#cluster.network.push(message)
  }

  #loseOne(number: number): void {
    this.#pickMessage(number)
  }

  #repeatOne(number: number): void {
    const message = this.#pickMessage(number)
    if (message !== undefined) this.#cluster.network.push(message, message)
  }

  /**
   * Proposes on the first member that accepts, starting with `member`, because two may consider
   * themselves leader.
   */
  #propose(member: TestMember, count: number): void {
    for (const each of [member, ...this.#members]) {
      const proposals = Array.from({ length: count }, () => {
        this.#proposals += 1
        return { data: Buffer.from(String(this.#proposals)), attachment: each.id }
      })
      if (each.raft.propose(proposals).outcome === 'accepted') return
    }
  }

  /**
   * Proposes one or two changes with any transition, first leaving joint consensus if the leader
   * does not do so automatically.
   */
  #change(member: TestMember, number: number): void {
    if (!this.#changes) return
    const kinds = ['add-voter', 'add-voter', 'add-learner', 'remove'] as const
    const transitions = ['auto', 'auto', 'joint', 'explicit'] as const
    const step = (drawn: number) => ({
      kind: kinds[drawn % 4] ?? 'remove',
      id: ids[Math.floor(drawn / 4) % ids.length] as MemberId,
    })
    const changes = [step(number), ...(number % 3 === 0 ? [step(number * 7 + 3)] : [])]
    const transition = transitions[Math.floor(number / 20) % 4] ?? 'auto'
    const change = { changes, transition, context: new Uint8Array() }
    for (const each of [member, ...this.#members]) {
      this.#leave(each)
      if (each.raft.proposeConfigurationChange(change).outcome === 'accepted') return
    }
  }

  #read(member: TestMember): void {
    for (const each of [member, ...this.#members]) {
      this.#reads += 1
      this.#cluster.safety.readRequested(this.#reads)
      const requester = each === member ? undefined : { from: member.id, term: member.raft.term }
      if (each.raft.readIndex(this.#reads, requester)) return
    }
  }

  #tickUntilCampaign(member: TestMember): void {
    for (let tick = 0; tick < 2 * electionTicks; tick++) member.raft.tick()
  }

  /** Anything that the state machine has applied since the last compaction may be lost. */
  #crash(member: TestMember, number: number): void {
    const least = member.disk.previous.index
    const kept = least + (number % (member.applied - least + 1))
    this.#cluster.restart(member, kept)
  }

  /** Members that lack the compacted entries will need a snapshot. */
  #compact(member: TestMember): void {
    const index = Math.min(member.applied, member.disk.hardState.commit)
    if (index > member.disk.previous.index) member.compact(index)
  }

  /** The report may be wrong: success may be reported as failure and vice versa. */
  #endSnapshot(number: number): void {
    const at = this.#snapshots.length === 0 ? 0 : number % this.#snapshots.length
    const [ended] = this.#snapshots.splice(at, 1)
    ended?.member.raft.reportSnapshot(ended.to, number % 2 === 0)
  }
}
