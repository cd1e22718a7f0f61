import { hasCode, MetastoreError } from '../base/errors.js'
import { foundingMemberId } from '../base/ids.js'
import { ProcessRef } from '../base/process-ref.js'
import { monotonicMs, sleep } from '../base/timers.js'
import { configurationFrom, Metastore, type MetastoreOptions } from '../server/metastore.js'
import { SeedData } from '../server/seed.js'
import { clockUserOf, type TestClock } from '../server/test-clock.js'
import { freePorts } from './free-ports.js'
import { MemoryDisk } from './memory-disk.js'
import { Partitions, partitioned } from './partitions.js'

/** As for one server, but for what the cluster says itself. */
export type MetastoreClusterOptions = Omit<
  MetastoreOptions,
  | 'host'
  | 'port'
  | 'engine'
  | 'dataDirectory'
  | 'name'
  | 'initialCluster'
  | 'initialClusterToken'
  | 'listenPeerUrls'
>

/** What a member keeps while it does not run: its name, port and disk. */
interface MemberSlot {
  readonly name: string
  readonly id: bigint
  readonly port: number
  readonly disk: MemoryDisk
  /** Undefined: it does not run. */
  member: Metastore | undefined
}

const host = '127.0.0.1'
const token = 'metastore-cluster'
const names = 'abcdefghijklmnopqrstuvwxyz'
const maxMembers = 9
/** Another process may take a free port before the cluster listens on it. */
const maxAttempts = 5
/** Short, so that tests wait only briefly for an election after the leader was killed. */
const testTimings = { heartbeatIntervalMs: 20, electionTimeoutMs: 200 }
const segmentBytes = 1024 * 1024
const snapshotThresholdBytes = 8 * 1024 * 1024
const leaderTimeoutMs = 10_000
const leaderPollMs = 5

/**
 * A cluster for tests: real members in this process, which talk to each other over the loopback interface. Each keeps
 * its log in memory until the cluster is closed, so a member that was killed can be restarted with its data.
 */
export class MetastoreCluster implements AsyncDisposable {
  /** Where clients reach the members, also later ones of the same name; what etcd3 takes as `hosts`. */
  readonly endpoints: readonly string[]
  readonly #slots: readonly MemberSlot[]
  readonly #options: MetastoreClusterOptions
  readonly #clock: TestClock | undefined
  readonly #initialCluster: Readonly<Record<string, string>>
  readonly #seedData: SeedData
  readonly #processRef = new ProcessRef()
  readonly #partitions = new Partitions()
  #leaveClock = () => {}

  private constructor(size: number, ports: readonly number[], options: MetastoreClusterOptions) {
    const { seed, clock, ...others } = options
    this.#clock = clock
    this.#options = { ...testTimings, ...others }
    this.#seedData = new SeedData(seed, configurationFrom(this.#options))
    const urls = ports.slice(size).map((port) => `http://${host}:${port}`)
    this.#slots = urls.map((url, at) => ({
      name: names.charAt(at),
      id: foundingMemberId([url], token),
      ...{ port: ports[at] ?? 0, disk: new MemoryDisk(), member: undefined },
    }))
    this.#initialCluster = Object.fromEntries(urls.map((url, at) => [names.charAt(at), url]))
    this.endpoints = this.#slots.map(({ port }) => `${host}:${port}`)
  }

  /**
   * Starts so many members, `a`, `b`, `c` and so on, and resolves when they have a leader and hold the `seed`.
   * @throws MetastoreError `configuration-invalid`
   */
  static async create(size = 3, options: MetastoreClusterOptions = {}): Promise<MetastoreCluster> {
    if (!Number.isInteger(size) || size < 1 || size > maxMembers) {
      const problem = `cluster size must be between 1 and ${maxMembers}, not ${size}`
      throw new MetastoreError('configuration-invalid', problem)
    }
    for (let attempt = 1; ; attempt++) {
      const cluster = new MetastoreCluster(size, await freePorts(2 * size), options)
      try {
        await cluster.#startAll()
        return cluster
      } catch (error) {
        await cluster.close()
        if (attempt === maxAttempts || !hasCode(error, 'address-unusable')) throw error
      }
    }
  }

  /** Those that run, in the order of their names. */
  get members(): readonly Metastore[] {
    return this.#slots.flatMap(({ member }) => member ?? [])
  }

  /** @throws MetastoreError `configuration-invalid` when no member of that name runs */
  member(name: string): Metastore {
    const { member } = this.#slot(name)
    if (member !== undefined) return member
    throw new MetastoreError('configuration-invalid', `member "${name}" is not running`)
  }

  /**
   * Who leads a majority, as soon as somebody does.
   * @throws MetastoreError `no-leader` after 10 s
   */
  async leader(): Promise<Metastore> {
    const deadlineMs = monotonicMs() + leaderTimeoutMs
    while (monotonicMs() < deadlineMs) {
      const leader = this.members.find((member) => this.#isLeader(member))
      if (leader !== undefined) return leader
      await sleep(leaderPollMs)
    }
    throw new MetastoreError('no-leader')
  }

  /**
   * Ends members as `kill -9` does. What they had written to their logs is kept. Until the others miss a dead leader
   * they pass writes on to it, which are lost, as in etcd: {@link leader} resolves when there is the next one.
   */
  async kill(...membersToEnd: readonly string[]): Promise<void> {
    await Promise.all(
      membersToEnd.map(async (name) => {
        const slot = this.#slot(name)
        const { member } = slot
        slot.member = undefined
        await member?.kill()
      }),
    )
  }

  /**
   * Starts members again, with their logs and at their old endpoints; those that run are closed before. Resolves when
   * they have caught up, or at once when there are too few for a leader.
   */
  async restart(...membersToStart: readonly string[]): Promise<void> {
    const slots = membersToStart.map((name) => this.#slot(name))
    for (const slot of slots) {
      const { member } = slot
      slot.member = undefined
      await member?.close()
    }
    await this.#start(slots)
  }

  /**
   * Cuts the network between groups of members, each a list of names; members in none of them form one more group.
   * Clients go on reaching all.
   */
  partition(...groups: readonly (readonly string[])[]): void {
    this.#partitions.split(groups.map((group) => group.map((name) => this.#slot(name).id)))
  }

  /** Lets all members reach each other again. */
  heal(): void {
    this.#partitions.heal()
  }

  /** Heals the network, starts members that do not run, and makes the data as new, as {@link Metastore.reset} does. */
  async reset(): Promise<void> {
    this.heal()
    const ended = this.#slots.filter(({ member }) => member === undefined)
    if (ended.length > 0) await this.#start(ended)
    const { replicatedStore } = await this.leader()
    const stores = this.members.map((member) => member.replicatedStore)
    await this.#processRef.during(this.#seedData.reset(replicatedStore, stores))
  }

  /** Ends all members at once, and forgets what they had. Idempotent. */
  async close(): Promise<void> {
    this.#leaveClock()
    await this.kill(...this.#slots.map(({ name }) => name))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #startAll(): Promise<void> {
    await this.#start(this.#slots)
    await this.#processRef.during(this.#seedData.write((await this.leader()).replicatedStore))
    if (this.#clock === undefined) return
    const users = async () => {
      const leader = await this.leader()
      const reached = this.members.filter((member) => {
        const id = (one: Metastore) => one.store.getRaftStatus().nodeId
        return this.#partitions.connects(id(leader), id(member))
      })
      return clockUserOf(reached.map(({ replicatedStore }) => replicatedStore))
    }
    this.#leaveClock = this.#clock.join({
      settled: async () => (await users()).settled(),
      untilExpired: async () => (await users()).untilExpired(),
    })
  }

  async #start(slots: readonly MemberSlot[]): Promise<void> {
    const present = this.#slots.filter((slot) => slot.member !== undefined || slots.includes(slot))
    const started = await Promise.allSettled(
      slots.map(async (slot) => {
        const reached = present.filter(({ id }) => this.#partitions.connects(id, slot.id))
        slot.member = await this.#startMember(slot, this.#isMajority(reached.length))
      }),
    )
    for (const outcome of started) if (outcome.status === 'rejected') throw outcome.reason
  }

  #startMember({ name, id, port, disk }: MemberSlot, canHaveLeader: boolean): Promise<Metastore> {
    const options: MetastoreOptions = {
      ...this.#options,
      ...{ host, port, name, initialCluster: this.#initialCluster, initialClusterToken: token },
      ...(canHaveLeader ? {} : { waitClusterReadyTimeoutMs: 1 }),
    }
    return Metastore.start(options, {
      leaseClock: this.#clock,
      storage: { fileSystem: disk, directory: '/', segmentBytes, snapshotThresholdBytes },
      wrapTransport: (transport) =>
        partitioned(transport, (from) => this.#partitions.connects(from, id)),
    })
  }

  #isLeader(member: Metastore): boolean {
    const { state, nodeId, term } = member.store.getRaftStatus()
    if (state !== 'leader') return false
    const followers = this.members.filter((other) => {
      const status = other.store.getRaftStatus()
      return status.leaderId === nodeId && status.term === term
    })
    return this.#isMajority(followers.length)
  }

  #isMajority(count: number): boolean {
    return count > this.#slots.length / 2
  }

  #slot(name: string): MemberSlot {
    const slot = this.#slots.find((each) => each.name === name)
    if (slot !== undefined) return slot
    const known = this.#slots.map((each) => each.name).join(', ')
    throw new MetastoreError(
      'configuration-invalid',
      `unknown member "${name}"; members are ${known}`,
    )
  }
}
