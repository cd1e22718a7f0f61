import type { PeerMessage, Transport } from '../../../src/consensus/driver/index.js'
import { openPartitionGroups, type PartitionGroups } from '../../../src/topics/partitions/index.js'
import type { PartitionStorageOptions } from '../../../src/topics/partitions/storage.js'
import { recording, withOverrides } from '../../consensus/driver/transports.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { SimulatedProcess } from '../../sim/world/process.js'
import { InMemoryNetwork } from '../../support/in-memory-network.js'
import { seededRandom } from '../../support/seeded-random.js'

/** Members that host partitions, with simulated time and an in-memory network. */
export class PartitionMembers {
  readonly clock = new SimulatedClock()
  readonly fatal: unknown[] = []
  /** Messages sent since the test last cleared this list. */
  readonly sent: PeerMessage[] = []
  readonly #random
  /** A network for each group. */
  readonly #networks = new Map<bigint, InMemoryNetwork>()
  readonly #members = new Map<bigint, PartitionGroups>()
  readonly #processes = new Map<bigint, SimulatedProcess>()
  readonly #disks = new Map<bigint, SimulatedDisk>()
  #lives = 0
  readonly #storage: Partial<PartitionStorageOptions> | undefined

  private constructor(seed: number, storage: Partial<PartitionStorageOptions> | undefined) {
    this.#random = seededRandom(seed)
    this.#storage = storage
  }

  /** With `storage`, each member has a disk that survives restarts. */
  static async start(
    ids: readonly bigint[] = [1n, 2n, 3n],
    storage?: Partial<PartitionStorageOptions>,
    seed = 1,
  ): Promise<PartitionMembers> {
    const members = new PartitionMembers(seed, storage)
    for (const id of ids) await members.open(id)
    return members
  }

  get ids(): bigint[] {
    return [...this.#members.keys()]
  }

  async open(memberId: bigint): Promise<PartitionGroups> {
    const process = new SimulatedProcess(this.clock, ++this.#lives)
    this.#processes.set(memberId, process)
    this.disk(memberId).handTo(process)
    const opening = openPartitionGroups({
      memberId,
      network: { transport: (groupId) => this.#transport(groupId, memberId, process) },
      storage: this.#storage && {
        fileSystem: this.disk(memberId),
        directory: '/partitions',
        ...this.#storage,
      },
      clock: process,
      dateMs: () => process.nowMs(),
      random: this.#random,
      defer: process.defer,
      onFatal: (error) => this.fatal.push(error),
    })
    const groups = await this.clock.complete(opening)
    this.#members.set(memberId, groups)
    return groups
  }

  disk(memberId: bigint): SimulatedDisk {
    const disk = this.#disks.get(memberId) ?? new SimulatedDisk(this.clock, this.#random)
    this.#disks.set(memberId, disk)
    return disk
  }

  at(memberId: bigint): PartitionGroups {
    const groups = this.#members.get(memberId)
    if (groups === undefined) throw new Error(`member ${memberId} does not run`)
    return groups
  }

  /** Starts a new group on all its replicas and returns the elected leader. */
  async create(id: bigint, replicas: readonly bigint[] = this.ids): Promise<bigint> {
    for (const member of replicas) {
      await this.clock.complete(this.at(member).start({ id, replicas }))
    }
    return this.leaderOf(id)
  }

  /** Waits until all running replicas agree on the leader. */
  async leaderOf(id: bigint, limitMs = 10_000): Promise<bigint> {
    const leader = () => {
      const statuses = this.ids.flatMap((member) => this.at(member).status(id) ?? [])
      const [first] = new Set(statuses.map(({ leaderId, term }) => `${leaderId} ${term}`))
      const same = statuses.every(({ leaderId, term }) => `${leaderId} ${term}` === first)
      const leaderId = statuses[0]?.leaderId ?? 0n
      return same && this.#members.has(leaderId) ? leaderId : 0n
    }
    await this.clock.until(() => leader() !== 0n, limitMs)
    return leader()
  }

  /** Stops a member immediately. */
  async kill(memberId: bigint): Promise<void> {
    const groups = this.at(memberId)
    this.#members.delete(memberId)
    for (const network of this.#networks.values()) network.isolate(memberId)
    await this.clock.complete(groups.close())
    for (const network of this.#networks.values()) network.heal()
  }

  /** Crashes a member. With `losesPower`, unsynced data is lost. */
  crash(memberId: bigint, losesPower: boolean): void {
    this.#members.delete(memberId)
    this.#processes.get(memberId)?.end()
    for (const network of this.#networks.values()) void network.transportOf(memberId)?.close()
    if (losesPower) this.disk(memberId).losePower()
    else this.disk(memberId).endProcess()
  }

  /** Cuts a member off from the others until {@link heal}. */
  isolate(memberId: bigint): void {
    for (const network of this.#networks.values()) network.isolate(memberId)
  }

  heal(): void {
    for (const network of this.#networks.values()) network.heal()
  }

  async close(): Promise<void> {
    const members = [...this.#members.values()]
    await this.clock.complete(Promise.all(members.map((groups) => groups.close())))
  }

  /** Drops messages to a stopped process. */
  #transport(groupId: bigint, memberId: bigint, process: SimulatedProcess): Transport {
    const network = this.#networks.get(groupId) ?? new InMemoryNetwork(this.clock.defer)
    this.#networks.set(groupId, network)
    const transport = recording(network.transport(memberId), this.sent)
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

export function textsOf(records: readonly Uint8Array[]): string[] {
  return records.map((record) => Buffer.from(record).toString())
}

export function recordsOf(...texts: readonly string[]): Buffer[] {
  return texts.map((text) => Buffer.from(text))
}
