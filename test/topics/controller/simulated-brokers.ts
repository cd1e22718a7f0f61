import { silentLogger } from '../../../src/base/logging/logger.js'
import type { Random } from '../../../src/base/random.js'
import { readInvocation } from '../../../src/cli/parsing/command-line.js'
import type { Transport } from '../../../src/consensus/driver/index.js'
import type { MemberConfiguration } from '../../../src/member/configuration/index.js'
import { checkInstall, install } from '../../../src/member/data-directory/install.js'
import type { MemberDisk } from '../../../src/member/data-directory/member-disk.js'
import type { PeerConnections } from '../../../src/member/environment.js'
import { Member } from '../../../src/member/member.js'
import type { ReplicatedStore } from '../../../src/store/index.js'
import type { BackupDatabase, TopicCounts, Topics } from '../../../src/topics/controller/index.js'
import type { PartitionGroups } from '../../../src/topics/partitions/index.js'
import * as partitions from '../../../src/topics/partitions/index.js'
import { withOverrides } from '../../consensus/driver/transports.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { simulatedEnvironment } from '../../sim/world/environment.js'
import { MachineDisk } from '../../sim/world/machine-disk.js'
import { SimulatedNetwork } from '../../sim/world/network.js'
import { SimulatedProcess } from '../../sim/world/process.js'
import type { Bound } from '../../support/bound-store.js'
import { InMemoryNetwork } from '../../support/in-memory-network.js'
import { seededRandom } from '../../support/seeded-random.js'

const clusterId = 5n
const dataDirectory = '/data'
export const partitionsDirectory = `${dataDirectory}/partitions`

/** A running member's store, topics and partitions. */
export interface RunningBroker {
  readonly id: bigint
  readonly process: SimulatedProcess
  readonly store: Bound<ReplicatedStore>
  readonly topics: Topics
  readonly counts: TopicCounts
  /** Undefined until there are topics. */
  readonly groups: PartitionGroups | undefined
}

/** Injects a bug into a member's partitions. */
export type AlterGroups = (groups: PartitionGroups, memberId: bigint) => PartitionGroups

/**
 * Real members, three by default, in the simulated environment. Their peer network is replaced by one without
 * latency, in which a test can partition each Raft group separately.
 */
export class SimulatedBrokers {
  readonly clock = new SimulatedClock()
  readonly random: Random
  ids: readonly bigint[] = [1n, 2n, 3n]
  readonly fatal: unknown[] = []
  /** Opens a member's metadata backup, if set. */
  openBackup: ((memberId: bigint) => Promise<BackupDatabase>) | undefined
  /** Each member's heap size at its next start, if not the default. */
  readonly heapBytes = new Map<bigint, number>()
  readonly #running = new Map<bigint, RunningBroker>()
  readonly #processes = new Map<bigint, SimulatedProcess>()
  readonly #disks = new Map<bigint, MachineDisk>()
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
      const folder = `${partitionsDirectory}/records`
      const hasFiles = await this.clock.complete(disk.exists(folder))
      const files = hasFiles ? await this.clock.complete(disk.list(folder)) : []
      remains.push(...listening.map((group) => `${id} listens for ${group}`), ...files)
    }
    return remains
  }

  /** Starts a member from its disk, without waiting until it is ready. */
  start(id: bigint, ...flags: string[]): void {
    const process = new SimulatedProcess(this.clock, ++this.#lives)
    this.#processes.set(id, process)
    this.disk(id).handTo(process)
    this.#startMember(id, process, flags).catch((error: unknown) => this.#failed(process, error))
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

  disk(id: bigint): MachineDisk {
    const disk = this.#disks.get(id) ?? new MachineDisk(this.clock, this.random)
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

  async #startMember(id: bigint, process: SimulatedProcess, flags: string[]): Promise<void> {
    const { clock, random, openBackup } = this
    let groups: PartitionGroups | undefined
    const environment = simulatedEnvironment(
      { clock, random, network: new SimulatedNetwork(clock, random) },
      {
        name: `m${id}`,
        process,
        disk: this.disk(id),
        logger: silentLogger,
        onPeers: () => {},
        onPort: ({ services: { store, topics, work } }) => {
          if (!process.alive) return
          this.#running.set(id, {
            id,
            process,
            store,
            topics,
            counts: work.topics,
            get groups() {
              return groups
            },
          })
        },
      },
    )
    const { disk, network } = environment
    await this.#recordIdentity(id, disk)
    await Member.start(configurationOf(id, flags), {
      ...environment,
      heapBytes: this.heapBytes.get(id),
      disk: openBackup === undefined ? disk : { ...disk, openTopicsBackup: () => openBackup(id) },
      network: { ...network, openPeers: () => this.#peers(id, process) },
      tuning: {
        storage: { segmentBytes: 64 * 1024 },
        partitions,
        wrapPartitions: (opened) => {
          groups = this.#alter(asObject(opened), id)
          return groups
        },
      },
      onFatal: (error) => this.#failed(process, error),
    })
  }

  /** Creates the data directory if needed, so that members have readable IDs instead of hashes. */
  async #recordIdentity(memberId: bigint, disk: MemberDisk): Promise<void> {
    const initialMembers = this.ids.map((id) => ({
      id,
      name: `m${id}`,
      peerUrls: [`http://m${id}:2380`],
    }))
    const identity = {
      engine: 'memory',
      clusterId,
      memberId,
      name: `m${memberId}`,
      initialMembers,
    } as const
    const location = { disk, dataDirectory, walDirectory: undefined, engine: identity.engine }
    if ((await checkInstall(location, { setsAside: 'other' })).identity) return
    const directory = await install(location, identity)
    await directory.close()
  }

  #peers(id: bigint, process: SimulatedProcess): PeerConnections {
    return {
      transport: (groupId) => this.#transport(groupId, id, process),
      isConnected: (other) =>
        this.#processes.has(other) && !this.#isolated.has(id) && !this.#isolated.has(other),
      versionOf: () => undefined,
      setPeers: () => {},
      listen: async (url) => ('port' in url ? url.port : 0),
      close: async () => {},
    }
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

/** The member serves without waiting for a leader, so that requests can race with elections. */
function configurationOf(id: bigint, flags: string[]): MemberConfiguration {
  const words = [
    `--name=m${id}`,
    `--data-dir=${dataDirectory}`,
    '--engine=memory',
    '--peer-port-firewalled',
    '--wait-cluster-ready-timeout=1ms',
    ...flags,
  ]
  const invocation = readInvocation({ words, environment: {}, readFile: () => '' })
  if (invocation.kind !== 'serve') throw new Error(`not a server command: ${words.join(' ')}`)
  return invocation.configuration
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
    logEnd: (...args) => groups.logEnd(...args),
    append: (...args) => groups.append(...args),
    read: (...args) => groups.read(...args),
    exportRecords: (...args) => groups.exportRecords(...args),
    removeOld: (...args) => groups.removeOld(...args),
    expireProducers: (...args) => groups.expireProducers(...args),
    confirmLeadership: (...args) => groups.confirmLeadership(...args),
    transferLeadership: (...args) => groups.transferLeadership(...args),
    changeReplicas: (...args) => groups.changeReplicas(...args),
    onLeaderChange: (...args) => groups.onLeaderChange(...args),
    onConditionChange: (...args) => groups.onConditionChange(...args),
    reportDamage: (...args) => groups.reportDamage(...args),
    acceptLoss: (...args) => groups.acceptLoss(...args),
    takeover: (...args) => groups.takeover(...args),
    close: () => groups.close(),
  }
}
