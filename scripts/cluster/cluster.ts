import { setTimeout as pause } from 'node:timers/promises'
import { endpointOf } from '../../src/base/address.js'
import type { Guard } from './guard.js'
import { Member, type Seat } from './member.js'
import type { ProcessEnd } from './member-process.js'

const lookIntervalMs = 100

export interface ClusterOptions {
  readonly seats: readonly Seat[]
  readonly folder: string
  readonly flags: readonly string[]
  readonly guard: Guard
  /** Takes each line that a member writes. */
  readonly onLine: (member: Member, line: string) => void
  readonly onEnd: (member: Member, end: ProcessEnd) => void
  /** Somebody else leads, or nobody; `leaderlessMs`: how long nobody did before. */
  readonly onLeader: (leader: Member | undefined, leaderlessMs: number) => void
}

/** Members on the loopback interface, and who leads them. */
export class Cluster {
  readonly #members: Member[]
  readonly #seats: Map<Member, Seat>
  readonly #options: ClusterOptions
  readonly #closing = new AbortController()
  readonly #watching: Promise<void>
  #leader: Member | undefined
  /** Undefined: somebody leads, or nobody ever did. */
  #leaderlessSinceMs: number | undefined

  /** Starts all members. */
  constructor(options: ClusterOptions) {
    this.#options = options
    const { seats } = options
    this.#members = seats.map((seat) => this.#newMember(seat, seats, false))
    this.#seats = new Map(this.#members.map((member, at) => [member, seats[at] as Seat]))
    for (const member of this.members) member.start()
    this.#watching = this.#watch()
  }

  get members(): readonly Member[] {
    return this.#members
  }

  /** Adds a member to the cluster, and starts it. */
  async add(seat: Seat): Promise<Member> {
    await this.#anyServing(undefined).add(seat)
    const member = this.#newMember(seat, [...this.#seats.values(), seat], true)
    this.#members.push(member)
    this.#seats.set(member, seat)
    member.start()
    return member
  }

  /** Removes a member from the cluster; resolves when it has ended and its data is deleted. */
  async remove(member: Member): Promise<void> {
    await this.#anyServing(member).remove(member)
    await this.until(() => member.pid === undefined)
    this.#members.splice(this.#members.indexOf(member), 1)
    this.#seats.delete(member)
    member.close()
    await member.deleteData()
  }

  #anyServing(except: Member | undefined): Member {
    const asked = this.members.find((each) => each !== except && each.status !== undefined)
    if (asked === undefined) throw new Error('no other member answers')
    return asked
  }

  #newMember(seat: Seat, seats: readonly Seat[], isAdded: boolean): Member {
    const { onLine, onEnd, ...options } = this.#options
    const urls = seats.map(({ name, peer }) => `${name}=http://${endpointOf(peer)}`)
    const member: Member = new Member({
      ...{ ...options, seat, isAdded, initialCluster: urls.join(',') },
      onLine: (line) => onLine(member, line),
      onEnd: (end) => {
        onEnd(member, end)
        this.#noteLeader()
      },
    })
    return member
  }

  get leader(): Member | undefined {
    return this.#leader
  }

  /** How many members a leader needs, itself among them. */
  get quorum(): number {
    return Math.floor(this.members.length / 2) + 1
  }

  get isClosing(): boolean {
    return this.#closing.signal.aborted
  }

  get running(): readonly Member[] {
    return this.members.filter(({ pid }) => pid !== undefined)
  }

  /** Resolves when `condition` holds; false when the cluster closes before. */
  async until(condition: () => boolean): Promise<boolean> {
    while (!this.#closing.signal.aborted) {
      if (condition()) return true
      await pause(lookIntervalMs)
    }
    return false
  }

  /** Ends all members; resolves when they have ended. `hurried`: aborting kills them. */
  async close(hurried: AbortSignal): Promise<void> {
    this.#closing.abort()
    const killAll = () => this.members.map((member) => member.kill())
    hurried.addEventListener('abort', killAll, { once: true })
    await Promise.all(this.members.map((member) => member.stop()))
    await this.#watching
    for (const member of this.members) member.close()
  }

  async #watch(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      await this.#look()
      await pause(lookIntervalMs)
    }
  }

  /** Updates all statuses and the leader in one step, so that no command sees a new status with an old leader. */
  async #look(): Promise<void> {
    const answers = await Promise.all(
      this.members.map(async (member) => ({ member, answer: await member.askStatus() })),
    )
    for (const { member, answer } of answers) member.noteStatus(answer)
    this.#noteLeader()
  }

  /** One that was cut off may still believe that it leads: the latest term counts. */
  #noteLeader(): void {
    if (this.#closing.signal.aborted) return
    const [leader] = this.members
      .filter(({ leads }) => leads)
      .sort((left, right) => (right.status?.raftTerm ?? 0) - (left.status?.raftTerm ?? 0))
    if (leader === this.#leader) return
    const nowMs = performance.now()
    const leaderlessMs = nowMs - (this.#leaderlessSinceMs ?? nowMs)
    this.#leader = leader
    this.#leaderlessSinceMs = leader === undefined ? nowMs : undefined
    this.#options.onLeader(leader, leaderlessMs)
  }
}
