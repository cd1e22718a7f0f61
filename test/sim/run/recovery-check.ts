import type { AppliedLog } from '../check/applied-log.js'
import { describeRange, putAnswer, rangeAnswer } from '../check/describe.js'
import type { History } from '../check/history.js'
import type { LeaseChecker } from '../check/lease-checker.js'
import { valuesIn } from '../check/model.js'
import { taggedValue } from '../check/tags.js'
import { assert, Violation } from '../check/violation.js'
import type { SimulatedClock } from '../simulated-clock.js'
import type { Serving, SimulatedMember } from './member.js'
import type { Roster } from './roster.js'
import { electionTimeoutMs, type Scenario } from './scenario.js'
import type { Watcher } from './watcher.js'

/**
 * Every member of a healed cluster must serve writes and reads within this many election timeouts.
 */
const liveWithin = 20
/** Outstanding requests must complete, and abandoned leases expire, within this time. */
const quietWithinMs = 40_000

/** Messages sent before the cluster was healed arrive within this time. */
const latestMessageMs = 4_000

interface RecoveryContext {
  readonly clock: SimulatedClock
  readonly scenario: Scenario
  readonly members: readonly SimulatedMember[]
  readonly watchers: readonly Watcher[]
  readonly roster: Roster
  readonly appliedLog: AppliedLog
  readonly history: History
  readonly leases: LeaseChecker
  /** Checks the revision info and the rules of the converged cluster. */
  readonly audit: () => Promise<void>
  readonly archiveCatchesUp: () => Promise<void>
  readonly clientsEnded: () => boolean
  readonly note: (text: string) => void
  readonly broken: (error: unknown) => void
  /** Advances time until `reached` returns true. Throws after `limitMs`. */
  readonly wait: (reached: () => boolean, limitMs: number) => Promise<void>
}

export interface AgreedHash {
  readonly index: number
  readonly hash: number
}

const everything = { key: 'k', rangeEnd: 'z' }

/** Checks liveness and convergence after the faults have stopped. */
export class RecoveryCheck {
  constructor(private readonly world: RecoveryContext) {}

  /** Returns the hash that the members agreed on, and its log index. */
  async check(): Promise<AgreedHash> {
    await this.becomesLive()
    const { appliedLog, leases, members, watchers, clock } = this.world
    await this.reach('all requests complete', this.world.clientsEnded, quietWithinMs)
    // A member whose first attempt was lost repeats it only after the request timeout.
    const hasPublished = ({ id, serving }: SimulatedMember) => !!serving?.store.status.versionOf(id)
    await this.reach(
      'members publish their versions',
      () => members.every(hasPublished),
      quietWithinMs,
    )
    const lateMs = clock.nowMs() + latestMessageMs
    clock.schedule(latestMessageMs, () => {})
    await this.world.wait(() => clock.nowMs() >= lateMs, latestMessageMs)
    await this.reach('leases end', () => appliedLog.state.leases.size === 0, quietWithinMs)
    leases.checkGone(appliedLog)
    const applied = (member: SimulatedMember) => member.node?.status().applied
    await this.reach(
      'applied indexes converge',
      () => members.every((member) => applied(member) === appliedLog.lastIndex),
      liveWithin * electionTimeoutMs,
    )
    const seeAll = () => watchers.every((watcher) => watcher.upToDate)
    await this.reach('watchers see everything', seeAll, quietWithinMs)
    const agreed = await this.compare()
    await this.complete(this.world.audit())
    await this.world.archiveCatchesUp()
    for (const member of members) await this.complete(member.close())
    return agreed
  }

  /** Waits for a write and a read to succeed on every member. */
  private async becomesLive(): Promise<void> {
    const { members } = this.world
    const asked = new Set<SimulatedMember>()
    const live = new Set<SimulatedMember>()
    const allLive = () => {
      this.followMembers()
      for (const member of members) {
        if (asked.has(member)) continue
        asked.add(member)
        this.ask(member).then(() => live.add(member), this.world.broken)
      }
      return members.every((member) => live.has(member))
    }
    const limitMs = liveWithin * electionTimeoutMs
    try {
      await this.world.wait(allLive, limitMs)
    } catch (error) {
      if (error instanceof Violation) throw error
      const silent = members.filter((each) => !live.has(each)).map(({ name }) => name)
      throw new Violation(
        `members ${silent.join(', ')} are not live ${limitMs} ms after healing: ${error}`,
      )
    }
  }

  /** The last membership changes may only now be committed. */
  private followMembers(): void {
    const { scenario, roster } = this.world
    if (scenario.changesMembers) roster.follow()
  }

  private async ask(member: SimulatedMember): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const { serving } = member
      if (!this.world.members.includes(member)) return
      if (serving !== undefined && (await this.isLive(member, serving, attempt))) return
      await new Promise<void>((resolve) => void this.world.clock.schedule(100, resolve))
    }
  }

  private async isLive(
    machine: SimulatedMember,
    { store }: Serving,
    attempt: number,
  ): Promise<boolean> {
    const { history, note } = this.world
    const member = machine.id
    const name = `live-${machine.name}`
    const tag = `${name}.${attempt}`
    const key = Buffer.from(name)
    const put = history.called({ kind: 'write', what: `write as ${tag}`, member, tag })
    const read = { kind: 'read', what: `read as ${tag}`, member } as const
    try {
      const written = await store.put({ key, value: taggedValue(tag, 0) })
      history.answered(put, putAnswer(written), written.header?.revision ?? 0)
      const reading = history.called({ ...read, asked: { key: name, rangeEnd: '' } })
      const found = await store.range({ key })
      history.answered(reading, rangeAnswer(found), found.header?.revision ?? 0)
      note(`${name} is live`)
      return true
    } catch (error) {
      if (error instanceof Violation) this.world.broken(error)
      note(`${name}: ${error}`)
      return false
    }
  }

  private async compare(): Promise<AgreedHash> {
    const { members, appliedLog } = this.world
    const { state, lastIndex: index } = appliedLog
    let hash = 0
    const expected = describeRange(state.revision, valuesIn(state.values, everything))
    const hashes: string[] = []
    for (const { serving, name } of members) {
      if (serving === undefined) throw new Violation(`${name} exited after healing`)
      const { store } = serving
      const request = { key: Buffer.from('k'), rangeEnd: Buffer.from('z'), serializable: true }
      const found = rangeAnswer(await this.complete(store.range(request)))
      assert(found === expected, `${name} has "${found}", expected "${expected}"`)
      const { hash: ofKeys, compactRevision } = await this.complete(store.hashKv({}))
      hash = (await this.complete(store.hash())).hash
      hashes.push(`${ofKeys} ${compactRevision} ${hash}`)
    }
    const differ = `the hashes of ${members.map(({ name }) => name).join(', ')} are ${hashes.join(', ')}`
    assert(new Set(hashes).size === 1, differ)
    return { index, hash }
  }

  private async complete<T>(promise: Promise<T>): Promise<T> {
    let done = false
    const end = () => {
      done = true
    }
    promise.then(end, end)
    await this.world.wait(() => done, quietWithinMs)
    return await promise
  }

  private async reach(what: string, reached: () => boolean, limitMs: number): Promise<void> {
    try {
      await this.world.wait(() => {
        this.followMembers()
        return reached()
      }, limitMs)
    } catch (error) {
      if (error instanceof Error && error.message === 'timed out waiting for the condition') {
        throw new Violation(`${what}: not within ${limitMs} ms`)
      }
      throw error
    }
  }
}
