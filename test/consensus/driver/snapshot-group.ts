import {
  envelopeOf,
  type PeerReceiver,
  RaftNode,
  type RaftNodeOptions,
  type Transport,
} from '../../../src/consensus/driver/index.js'
import {
  type AppliedRow,
  RecordingStateMachine,
  type StoredRows,
} from '../../sim/recording-state-machine.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { SimulatedProcess } from '../../sim/world/process.js'
import { InMemoryNetwork } from '../../support/in-memory-network.js'
import { backgroundErrorLogger } from '../../support/listening-logger.js'
import { seededRandom } from '../../support/seeded-random.js'

const fewWrites = 5

export type SendSnapshot = Transport['sendSnapshot']

export type Persistence = 'on-disk' | 'in-memory' | 'volatile'

interface RunningMember {
  readonly id: bigint
  readonly node: RaftNode
  readonly machine: RecordingStateMachine
  readonly clock: SimulatedProcess
  readonly transport: Transport
}

/** A group whose leader retains few entries, so that a lagging follower soon needs a snapshot. */
export class SnapshotGroup {
  readonly clock = new SimulatedClock()
  readonly network = new InMemoryNetwork(this.clock.defer)
  readonly members = new Map<bigint, RunningMember>()
  readonly fatal: Error[] = []
  readonly errors: unknown[] = []
  /** Lets a test change what a member receives. */
  receiver: (id: bigint, receiver: PeerReceiver) => PeerReceiver = (_, receiver) => receiver
  /** Extra options for every member. */
  options: Partial<RaftNodeOptions> = {}
  /** Extra storage options for every member. */
  storage: Partial<NonNullable<RaftNodeOptions['storage']>> = {}
  /** Overrides how snapshots are sent. */
  send: SendSnapshot | undefined
  readonly disks = new Map<bigint, SimulatedDisk>()
  private readonly stored = new Map<bigint, StoredRows>()
  private readonly directSends = new Map<bigint, SendSnapshot>()
  private readonly random
  private proposed = 0

  constructor(
    private readonly persistence: Persistence,
    seed = 1,
    count = 3,
  ) {
    this.random = seededRandom(seed)
    for (const id of Array.from({ length: count }, (_, at) => BigInt(at + 1))) {
      this.disks.set(id, new SimulatedDisk(this.clock, this.random))
      this.stored.set(id, { rows: [], index: 0 })
    }
  }

  async start(): Promise<RunningMember> {
    for (const id of this.disks.keys()) await this.open(id)
    return this.leader()
  }

  /** Starts a member on its existing disk. */
  async open(id: bigint, options: Partial<RaftNodeOptions> = {}): Promise<RunningMember> {
    const clock = new SimulatedProcess(this.clock, Number(id))
    const { random } = this
    const disk = this.disk(id)
    disk.handTo(clock)
    const stored = { ...(this.stored.get(id) ?? { rows: [], index: 0 }) }
    if (this.persistence !== 'volatile') this.stored.set(id, stored)
    const persistence = this.persistence === 'in-memory' ? 'in-memory' : 'on-disk'
    const machine = new RecordingStateMachine({ persistence, stored, clock, random })
    const transport = this.transport(id)
    const storage = {
      fileSystem: disk,
      directory: '/data/member',
      segmentBytes: 16 * 1024,
      snapshotThresholdBytes: 16 * 1024,
      ...this.storage,
    }
    const node = await this.clock.complete(
      RaftNode.open({
        memberId: id,
        groupId: 1n,
        initialVoters: [...this.disks.keys()],
        stateMachine: machine,
        transport,
        clock,
        random,
        defer: clock.defer,
        catchUpEntries: 16,
        onFatal: (error) => this.fatal.push(error),
        logger: backgroundErrorLogger((_what, error) => this.errors.push(error)),
        ...(this.persistence === 'volatile' ? {} : { storage }),
        ...this.options,
        ...options,
      }),
    )
    const member = { id, node, machine, clock, transport }
    this.members.set(id, member)
    return member
  }

  disk(id: bigint): SimulatedDisk {
    return this.disks.get(id) as SimulatedDisk
  }

  member(id: bigint): RunningMember {
    return this.members.get(id) as RunningMember
  }

  /** Crashes and restarts all members. */
  async restart(): Promise<void> {
    for (const id of this.disks.keys()) await this.crash(id)
    this.network.heal()
    for (const id of this.disks.keys()) await this.open(id)
  }

  /** Crashes a member, discarding unsynced writes. */
  async crash(id: bigint): Promise<void> {
    const { clock, transport } = this.member(id)
    this.members.delete(id)
    clock.end()
    await transport.close()
    this.disk(id).losePower()
    // Copy, because the old state machine may still write to its object.
    this.stored.set(id, { ...(this.stored.get(id) as StoredRows) })
  }

  async leader(): Promise<RunningMember> {
    const leading = () => {
      const running = [...this.members.values()]
      const found = running.find(({ node }) => node.status().state === 'leader')
      const agreed = running.filter(({ node }) => node.status().leaderId === found?.id)
      return agreed.length > 1 ? found : undefined
    }
    await this.clock.until(() => leading() !== undefined)
    return leading() as RunningMember
  }

  /** Returns the ID of a follower. */
  async follower(): Promise<bigint> {
    const { id } = await this.leader()
    return [...this.members.keys()].find((other) => other !== id) as bigint
  }

  /** Writes entries in small batches, because the leader compacts its log between batches. */
  async write(count: number, sizeBytes = 40): Promise<void> {
    for (let left = count; left > 0; left -= fewWrites) {
      const { node } = await this.leader()
      const answers = Array.from({ length: Math.min(left, fewWrites) }, () => {
        this.proposed++
        return node.propose(
          envelopeOf(Buffer.from(`${this.proposed}:`.padEnd(sizeBytes, '.'))),
          undefined,
        )
      })
      await this.clock.complete(Promise.all(answers))
    }
  }

  /**
   * Waits until all members have the same state. Throws if a write was lost, or a member has
   * failed.
   */
  async settled(limitMs?: number): Promise<void> {
    const tallies = () => [...this.members.values()].map(({ machine }) => machine.rows)
    const indexes = () => [...this.members.values()].map(({ node }) => node.status())
    await this.clock.until(() => {
      const commit = Math.max(...indexes().map((status) => status.commit))
      return indexes().every(({ applied }) => applied === commit) && allSame(tallies())
    }, limitMs)
    const [first] = this.members.values()
    if (first?.machine.rows.length !== this.proposed) throw new Error('a write is lost or twice')
    if (this.fatal.length > 0) throw this.fatal[0]
  }

  /** Sends a snapshot over the network, even if {@link send} is set. */
  readonly sendOverNetwork: SendSnapshot = (request, ...rest) => {
    return (this.directSends.get(request.from) as SendSnapshot)(request, ...rest)
  }

  async close(): Promise<void> {
    const closing = [...this.members.values()].map(({ node }) => node.close())
    await this.clock.complete(Promise.all(closing))
    await this.network.close()
  }

  private transport(id: bigint): Transport {
    const transport = this.network.transport(id)
    const start = transport.start.bind(transport)
    const sendNow = transport.sendSnapshot.bind(transport)
    this.directSends.set(id, sendNow)
    return Object.assign(transport, {
      sendSnapshot: (...snapshot: Parameters<SendSnapshot>) => (this.send ?? sendNow)(...snapshot),
      start: (receiver: PeerReceiver) => start(this.receiver(id, receiver)),
    })
  }
}

function allSame([first = [], ...others]: readonly (readonly AppliedRow[])[]): boolean {
  const isFirst = (rows: readonly AppliedRow[]) =>
    rows.length === first.length &&
    rows.every(({ index, text }, at) => index === first[at]?.index && text === first[at]?.text)
  return others.every(isFirst)
}
