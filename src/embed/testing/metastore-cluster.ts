import { configurationError, hasCode, MetastoreError } from '../../base/errors/errors.js'
import { initialMemberId } from '../../base/ids.js'
import { isMajority } from '../../base/majority.js'
import { systemClock, withDeadline } from '../../base/time/clock.js'
import { ProcessRef } from '../../base/time/process-ref.js'
import { monotonicMs, sleep } from '../../base/time/timers.js'
import { system } from '../../system/index.js'
import { configurationFrom, Metastore, type MetastoreOptions } from '../metastore.js'
import { SeedData } from '../seed.js'
import { clockUserOf, type TestClock } from '../test-clock.js'
import { whenPossible } from '../when-possible.js'
import { freePorts } from './free-ports.js'
import { MemoryDisk } from './memory-disk.js'
import { Partitions, partitionedNetwork } from './partitions.js'

/** The single-server options, except `settings` and those that the cluster sets itself. */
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
  | 'settings'
>

/** Member state that survives a restart: name, port and disk. */
interface MemberSlot {
  readonly name: string
  readonly id: bigint
  readonly port: number
  readonly disk: MemoryDisk
  /** Undefined while the member is stopped. */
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
/** The disk is in memory, so it keeps no extra segments for lagging members. */
const catchUpBytes = 0
const leaderTimeoutMs = 10_000
const leaderPollMs = 5

/**
 * A test cluster of real members that run in this process and communicate over loopback. Logs are
 * kept in memory until the cluster is closed, so a killed member can be restarted with its data.
 */
export class MetastoreCluster implements AsyncDisposable {
  /** Client endpoints of the members, stable across restarts. Can be passed to etcd3 as `hosts`. */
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
    const {
      seed: _seed,
      schemas: _schemas,
      expandSchemas: _expand,
      quotas: _quotas,
      clock,
      ...others
    } = options
    this.#clock = clock
    this.#options = { ...testTimings, ...others }
    this.#seedData = new SeedData(options, configurationFrom({ ...testTimings, ...options }))
    const urls = ports.slice(size).map((port) => `http://${host}:${port}`)
    this.#slots = urls.map((url, at) => ({
      name: names.charAt(at),
      id: initialMemberId([url], token),
      port: ports[at] ?? 0,
      disk: new MemoryDisk(),
      member: undefined,
    }))
    this.#initialCluster = Object.fromEntries(urls.map((url, at) => [names.charAt(at), url]))
    this.endpoints = this.#slots.map(({ port }) => `${host}:${port}`)
  }

  /**
   * Starts `size` members named `a`, `b`, `c` and so on. Resolves once a leader is elected and
   * `seed`, `schemas` and `quotas` are stored.
   * @throws MetastoreError `configuration-invalid`
   */
  static async create(size = 3, options: MetastoreClusterOptions = {}): Promise<MetastoreCluster> {
    if (!Number.isInteger(size) || size < 1 || size > maxMembers) {
      throw configurationError(`cluster size must be between 1 and ${maxMembers}, not ${size}`)
    }
    if ((options as MetastoreOptions).settings !== undefined) {
      throw configurationError(
        'settings: not available in a test cluster; start its members with Metastore.create',
      )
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

  /** The running members, sorted by name. */
  get members(): readonly Metastore[] {
    return this.#slots.flatMap(({ member }) => member ?? [])
  }

  /** @throws MetastoreError `configuration-invalid` if no member with that name is running */
  member(name: string): Metastore {
    const { member } = this.#slot(name)
    if (member !== undefined) return member
    throw configurationError(`member "${name}" is not running`)
  }

  /**
   * Waits for a leader that a majority follows, and returns it.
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
   * Kills members as `kill -9` would, keeping their logs. As in etcd, writes forwarded to a dead
   * leader are lost until its failure is detected; await {@link leader} to wait for a new one.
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
   * Restarts members with their logs and endpoints, closing them first if they are running.
   * Resolves when they have caught up, or immediately if there is no quorum.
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
   * Partitions the network into groups of member names. Unlisted members form one additional group.
   * Clients can still reach all members.
   */
  partition(...groups: readonly (readonly string[])[]): void {
    this.#partitions.split(groups.map((group) => group.map((name) => this.#slot(name).id)))
  }

  /** Removes all network partitions. */
  heal(): void {
    this.#partitions.heal()
  }

  /** Heals the network, starts stopped members and resets the data like {@link Metastore.reset}. */
  async reset(): Promise<void> {
    this.heal()
    const ended = this.#slots.filter(({ member }) => member === undefined)
    if (ended.length > 0) await this.#start(ended)
    const { replicatedStore } = await this.leader()
    const stores = this.members.map((member) => member.replicatedStore)
    await this.#processRef.during(
      this.#seedData.reset(replicatedStore, stores, replicatedStore.rules),
    )
  }

  /** Kills all members and discards their data. Idempotent. */
  async close(): Promise<void> {
    this.#leaveClock()
    await this.kill(...this.#slots.map(({ name }) => name))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #startAll(): Promise<void> {
    await this.#start(this.#slots)
    const { replicatedStore } = await this.leader()
    await this.#processRef.during(this.#seedData.write(replicatedStore))
    const timeout = { clock: systemClock, timeoutMs: leaderTimeoutMs }
    await this.#processRef.during(
      withDeadline(timeout, (late) =>
        whenPossible(() => this.#seedData.rules.set(replicatedStore.rules), late),
      ),
    )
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
      host,
      port,
      name,
      initialCluster: this.#initialCluster,
      initialClusterToken: token,
      ...(canHaveLeader ? {} : { waitClusterReadyTimeoutMs: 1 }),
    }
    return Metastore.start(options, {
      leaseClock: this.#clock,
      revisionClock: this.#clock,
      disk: {
        ...system.disk,
        logStorage: {
          fileSystem: disk,
          directory: '/',
          segmentBytes,
          snapshotThresholdBytes,
          catchUpBytes,
        },
      },
      network: partitionedNetwork(system.network, (from) => this.#partitions.connects(from, id)),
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
    return isMajority(count, this.#slots.length)
  }

  #slot(name: string): MemberSlot {
    const slot = this.#slots.find((each) => each.name === name)
    if (slot !== undefined) return slot
    const known = this.#slots.map((each) => each.name).join(', ')
    throw configurationError(`unknown member "${name}"; members are ${known}`)
  }
}
