import { silentLogger } from '../../../src/base/logger.js'
import { type Random, seededRandom } from '../../../src/base/random.js'
import type { Transport } from '../../../src/consensus/driver/index.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { openStore, type ReplicatedStore } from '../../../src/store/index.js'
import { type BackupDatabase, TopicCounts, Topics } from '../../../src/topics/controller/index.js'
import { openPartitionGroups, type PartitionGroups } from '../../../src/topics/partitions/index.js'
import { withOverrides } from '../../consensus/driver/transports.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { SimulatedProcess } from '../../sim/world/process.js'
import { InMemoryNetwork } from '../../support/in-memory-network.js'

const clusterId = 5n
const electionTimeoutMs = 1000

/** A running member's store, topics and partitions. */
export interface RunningBroker {
  readonly id: bigint
  readonly process: SimulatedProcess
  readonly store: ReplicatedStore
  readonly topics: Topics
  readonly counts: TopicCounts
  /** Undefined until there are topics. */
  groups: PartitionGroups | undefined
}

/** Injects a bug into a member's partitions. */
export type AlterGroups = (groups: PartitionGroups, memberId: bigint) => PartitionGroups

/** Complete members with topics, using simulated time, network and disks. */
export class SimulatedBrokers {
  readonly clock = new SimulatedClock()
  readonly random: Random
  readonly ids = [1n, 2n, 3n] as const
  readonly fatal: unknown[] = []
  /** Opens a member's metadata backup, if set. */
  openBackup: ((memberId: bigint) => Promise<BackupDatabase>) | undefined
  readonly #running = new Map<bigint, RunningBroker>()
  readonly #processes = new Map<bigint, SimulatedProcess>()
  readonly #disks = new Map<bigint, SimulatedDisk>()
  /** A network for each group. */
  readonly #networks = new Map<bigint, InMemoryNetwork>()
  readonly #isolated = new Set<bigint>()
  readonly #alter: AlterGroups
  #lives = 0

  constructor(seed: number, alter: AlterGroups = (groups) => groups) {
    this.#alter = alter
    this.random = seededRandom(seed)
  }

  get running(): readonly RunningBroker[] {
    return [...this.#running.values()]
  }

  isUp(id: bigint): boolean {
    return this.#processes.has(id)
  }

  /** Lists leftovers of the given groups: message receivers and files. */
  async remainsOf(groupIds: readonly bigint[]): Promise<string[]> {
    const remains: string[] = []
    for (const [id, disk] of this.#disks) {
      const listening = groupIds.filter((group) => this.#networks.get(group)?.transportOf(id))
      const folder = '/partitions/records'
      const hasFiles = await this.clock.complete(disk.exists(folder))
      const files = hasFiles ? await this.clock.complete(disk.list(folder)) : []
      remains.push(...listening.map((group) => `${id} listens for ${group}`), ...files)
    }
    return remains
  }

  /** Starts a member from its disk, without waiting until it is ready. */
  start(id: bigint): void {
    const process = new SimulatedProcess(this.clock, ++this.#lives)
    this.#processes.set(id, process)
    const disk = this.disk(id)
    disk.handTo(process)
    const storage = { fileSystem: disk, segmentBytes: 64 * 1024 }
    this.#openStore(id, process, storage).then(
      (store) => {
        if (process.alive) this.#running.set(id, this.#openTopics(id, process, store, storage))
      },
      (error: unknown) => {
        if (process.alive) this.fatal.push(error)
      },
    )
  }

  /** Crashes a member. With `losesPower`, unsynced data is lost. */
  crash(id: bigint, losesPower: boolean): void {
    this.#processes.get(id)?.end()
    this.#processes.delete(id)
    this.#running.delete(id)
    for (const network of this.#networks.values()) void network.transportOf(id)?.close()
    if (losesPower) this.#disks.get(id)?.losePower()
    else this.#disks.get(id)?.endProcess()
  }

  /** Returns a group's network. Defaults to the store's group. */
  network(groupId = clusterId): InMemoryNetwork {
    const network = this.#networks.get(groupId) ?? new InMemoryNetwork(this.clock.defer)
    this.#networks.set(groupId, network)
    return network
  }

  disk(id: bigint): SimulatedDisk {
    const disk = this.#disks.get(id) ?? new SimulatedDisk(this.clock, this.random)
    this.#disks.set(id, disk)
    return disk
  }

  isolate(id: bigint): void {
    this.#isolated.add(id)
    for (const network of this.#networks.values()) network.isolate(id)
  }

  heal(): void {
    this.#isolated.clear()
    for (const network of this.#networks.values()) network.heal()
  }

  #openStore(
    id: bigint,
    process: SimulatedProcess,
    storage: { readonly fileSystem: SimulatedDisk; readonly segmentBytes: number },
  ): Promise<ReplicatedStore> {
    return openStore({
      engine: new MemoryEngine(process.nextTurn),
      clusterId,
      limits: { maxTxnOperations: 128, maxRequestBytes: 1_000_000 },
      clock: process,
      random: this.random,
      electionTimeoutMs,
      progressIntervalMs: 600_000,
      staticMembers: this.ids.map((each) => ({ id: each, name: `m${each}`, peerUrls: [] })),
      nextTurn: process.nextTurn,
      onBackgroundError: () => {},
      node: {
        memberId: id,
        initialVoters: this.ids,
        storage: { ...storage, directory: '/store' },
        transport: this.#transport(clusterId, id, process),
        defer: process.defer,
        onFatal: (error) => this.#failed(process, error),
      },
    })
  }

  #openTopics(
    id: bigint,
    process: SimulatedProcess,
    store: ReplicatedStore,
    storage: { readonly fileSystem: SimulatedDisk; readonly segmentBytes: number },
  ): RunningBroker {
    const network = {
      transport: (groupId: bigint) => this.#transport(groupId, id, process),
      isConnected: (other: bigint) =>
        this.#processes.has(other) && !this.#isolated.has(id) && !this.#isolated.has(other),
    }
    const openGroups = async (): Promise<PartitionGroups> => {
      const groups = await openPartitionGroups({
        memberId: id,
        network,
        clock: process,
        random: this.random,
        defer: process.defer,
        dateMs: () => process.nowMs(),
        storage: { ...storage, directory: '/partitions' },
        onFatal: (error) => this.#failed(process, error),
      })
      broker.groups = this.#alter(asObject(groups), id)
      return broker.groups
    }
    const { openBackup } = this
    const counts = new TopicCounts()
    const topics = new Topics({
      store,
      network,
      openGroups,
      clock: process,
      logger: silentLogger,
      counts,
      brokerTimeoutSeconds: 5,
      openBackup: openBackup && (() => openBackup(id)),
    })
    const broker: RunningBroker = { id, process, store, topics, counts, groups: undefined }
    return broker
  }

  #failed(process: SimulatedProcess, error: unknown): void {
    if (process.alive) this.fatal.push(error)
  }

  /** Drops messages to a stopped process. */
  #transport(groupId: bigint, id: bigint, process: SimulatedProcess): Transport {
    const network = this.network(groupId)
    const transport = network.transport(id)
    for (const each of this.#isolated) network.isolate(each)
    return withOverrides(transport, {
      start: (receiver) =>
        transport.start({
          receive: (message) => process.run(() => receiver.receive(message)),
          connected: (peer) => process.run(() => receiver.connected(peer)),
          receiveSnapshot: (...snapshot) => receiver.receiveSnapshot(...snapshot),
          handleRequest: (...request) => receiver.handleRequest(...request),
        }),
    })
  }
}

/** Copies the methods to a plain object so that they can be overridden. */
function asObject(groups: PartitionGroups): PartitionGroups {
  return {
    start: (...args) => groups.start(...args),
    remove: (...args) => groups.remove(...args),
    quarantine: (...args) => groups.quarantine(...args),
    list: () => groups.list(),
    has: (...args) => groups.has(...args),
    status: (...args) => groups.status(...args),
    append: (...args) => groups.append(...args),
    read: (...args) => groups.read(...args),
    removeOld: (...args) => groups.removeOld(...args),
    confirmLeadership: (...args) => groups.confirmLeadership(...args),
    transferLeadership: (...args) => groups.transferLeadership(...args),
    changeReplicas: (...args) => groups.changeReplicas(...args),
    onLeaderChange: (...args) => groups.onLeaderChange(...args),
    close: () => groups.close(),
  }
}
