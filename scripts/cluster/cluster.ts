import { setTimeout as pause } from 'node:timers/promises'
import { endpointOf } from '../../src/base/network/address.js'
import type { Guard } from './guard.js'
import { LocalMember, type MemberSpec } from './local-member.js'
import type { ProcessEnd } from './member-process.js'

const pollIntervalMs = 100

export interface ClusterOptions {
  readonly specs: readonly MemberSpec[]
  readonly folder: string
  readonly flags: readonly string[]
  readonly guard: Guard
  /** Called for each line of a member's output. */
  readonly onLine: (member: LocalMember, line: string) => void
  readonly onEnd: (member: LocalMember, end: ProcessEnd) => void
  /**
   * Called when the leader changes or is lost. `leaderlessMs` is how long there was no leader
   * before.
   */
  readonly onLeader: (leader: LocalMember | undefined, leaderlessMs: number) => void
}

/** Runs members on the loopback interface and tracks their leader. */
export class Cluster {
  readonly #members: LocalMember[]
  readonly #specs: Map<LocalMember, MemberSpec>
  readonly #options: ClusterOptions
  readonly #closing = new AbortController()
  readonly #watching: Promise<void>
  #leader: LocalMember | undefined
  /** Undefined while there is a leader, and before the first election. */
  #leaderlessSinceMs: number | undefined

  /** Starts all members. */
  constructor(options: ClusterOptions) {
    this.#options = options
    const { specs } = options
    this.#members = specs.map((spec) => this.#newMember(spec, specs, false))
    this.#specs = new Map(this.#members.map((member, at) => [member, specs[at] as MemberSpec]))
    for (const member of this.members) member.start()
    this.#watching = this.#watch()
  }

  get members(): readonly LocalMember[] {
    return this.#members
  }

  /** Adds a member to the cluster and starts it. */
  async add(spec: MemberSpec): Promise<LocalMember> {
    await this.#anyServing(undefined).add(spec)
    const member = this.#newMember(spec, [...this.#specs.values(), spec], true)
    this.#members.push(member)
    this.#specs.set(member, spec)
    member.start()
    return member
  }

  /** Removes a member from the cluster. Resolves once it has exited and its data is deleted. */
  async remove(member: LocalMember): Promise<void> {
    await this.#anyServing(member).remove(member)
    await this.until(() => member.pid === undefined)
    this.#members.splice(this.#members.indexOf(member), 1)
    this.#specs.delete(member)
    member.close()
    await member.deleteData()
  }

  #anyServing(except: LocalMember | undefined): LocalMember {
    const asked = this.members.find((each) => each !== except && each.status !== undefined)
    if (asked === undefined) throw new Error('no other member is responding')
    return asked
  }

  #newMember(spec: MemberSpec, specs: readonly MemberSpec[], isAdded: boolean): LocalMember {
    const { onLine, onEnd, ...options } = this.#options
    const urls = specs.map(({ name, peer }) => `${name}=http://${endpointOf(peer)}`)
    const member: LocalMember = new LocalMember({
      ...options,
      spec,
      isAdded,
      initialCluster: urls.join(','),
      onLine: (line) => onLine(member, line),
      onEnd: (end) => {
        onEnd(member, end)
        this.#noteLeader()
      },
    })
    return member
  }

  get leader(): LocalMember | undefined {
    return this.#leader
  }

  get quorum(): number {
    return Math.floor(this.members.length / 2) + 1
  }

  get isClosing(): boolean {
    return this.#closing.signal.aborted
  }

  get running(): readonly LocalMember[] {
    return this.members.filter(({ pid }) => pid !== undefined)
  }

  /** Resolves to true once `condition` holds, or to false if the cluster closes first. */
  async until(condition: () => boolean): Promise<boolean> {
    while (!this.#closing.signal.aborted) {
      if (condition()) return true
      await pause(pollIntervalMs)
    }
    return false
  }

  /** Stops all members and waits for them to exit. Aborting `hurried` kills them. */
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
      await this.#poll()
      await pause(pollIntervalMs)
    }
  }

  /** Updates all statuses and the leader in one step, so that no command sees a new status with an old leader. */
  async #poll(): Promise<void> {
    const responses = await Promise.all(
      this.members.map(async (member) => ({ member, response: await member.fetchStatus() })),
    )
    for (const { member, response } of responses) member.noteStatus(response)
    this.#noteLeader()
  }

  /** A partitioned member may still consider itself the leader, so the highest term wins. */
  #noteLeader(): void {
    if (this.#closing.signal.aborted) return
    const [leader] = this.members
      .filter(({ isLeader }) => isLeader)
      .sort((left, right) => (right.status?.raftTerm ?? 0) - (left.status?.raftTerm ?? 0))
    if (leader === this.#leader) return
    const nowMs = performance.now()
    const leaderlessMs = nowMs - (this.#leaderlessSinceMs ?? nowMs)
    this.#leader = leader
    this.#leaderlessSinceMs = leader === undefined ? nowMs : undefined
    this.#options.onLeader(leader, leaderlessMs)
  }
}
