import type { Random } from '../../../src/base/random.js'
import {
  type PeerMessage,
  RaftNode,
  type RaftNodeOptions,
  type Transport,
} from '../../../src/consensus/driver/index.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { InMemoryNetwork } from '../../support/in-memory-network.js'
import { seededRandom } from '../../support/seeded-random.js'
import { EchoMachine } from '../../support/test-node.js'
import { withOverrides } from './transports.js'

interface GroupMember {
  readonly id: bigint
  readonly node: RaftNode
  readonly machine: EchoMachine
}

/** Several Raft nodes with a simulated clock and simulated disks. */
export class RaftGroup {
  readonly clock = new SimulatedClock()
  readonly network = new InMemoryNetwork(this.clock.defer)
  readonly fatal: Error[] = []
  readonly removed: bigint[] = []
  readonly dropped: string[] = []
  /** The members that are running. */
  readonly members = new Map<bigint, GroupMember>()
  private readonly random
  readonly disks = new Map<bigint, SimulatedDisk>()

  private constructor(
    seed: number,
    private readonly ids: readonly bigint[],
    private readonly options: Partial<RaftNodeOptions>,
  ) {
    this.random = seededRandom(seed)
  }

  /** Creates a group of `count` voters, and starts all of them, or only those in `started`. */
  static async start(
    options: Partial<RaftNodeOptions> = {},
    seed = 1,
    count = 3,
    started?: readonly bigint[],
  ): Promise<RaftGroup> {
    const ids = Array.from({ length: count }, (_, at) => BigInt(at + 1))
    const group = new RaftGroup(seed, ids, options)
    for (const id of started ?? ids) await group.open(id)
    return group
  }

  /** Starts a member on its existing disk. */
  async open(id: bigint, options: Partial<RaftNodeOptions> = {}): Promise<GroupMember> {
    const { clock, random } = this
    const disk = this.disks.get(id) ?? new SimulatedDisk(clock, random)
    this.disks.set(id, disk)
    const machine = new EchoMachine()
    const opening = RaftNode.open({
      memberId: id,
      groupId: 1n,
      initialVoters: this.ids,
      stateMachine: machine,
      storage: { fileSystem: disk, directory: '/data', segmentBytes: 64 * 1024 },
      transport: options.transport ?? this.network.transport(id),
      clock,
      random,
      defer: clock.defer,
      onFatal: (error) => this.fatal.push(error),
      onRemoved: () => this.removed.push(id),
      onDropped: (_message, problem) => this.dropped.push(problem),
      ...this.options,
      ...options,
    })
    const member = { id, machine, node: await clock.complete(opening) }
    this.members.set(id, member)
    return member
  }

  member(id: bigint): GroupMember {
    const member = this.members.get(id)
    if (member === undefined) throw new Error(`member ${id} does not run`)
    return member
  }

  /** Stops a member without transferring leadership. */
  async kill(id: bigint): Promise<void> {
    const { node } = this.member(id)
    this.network.isolate(id)
    this.members.delete(id)
    await this.clock.complete(node.close())
    this.network.heal()
  }

  /** Waits until all these members agree on a leader, and returns it. */
  async leader(among = [...this.members.keys()]): Promise<GroupMember> {
    await this.clock.until(() => this.agreed(among) !== undefined)
    return this.member(this.agreed(among) ?? 0n)
  }

  followers(): GroupMember[] {
    return [...this.members.values()].filter(({ node }) => node.status().state !== 'leader')
  }

  /** Waits until all running members have applied the same entries, and returns them. */
  async settled(): Promise<string[]> {
    const texts = () => [...this.members.values()].map(({ machine }) => machine.texts.join('\n'))
    const commits = () => [...this.members.values()].map(({ node }) => node.status())
    await this.clock.until(() => {
      const commit = Math.max(...commits().map((status) => status.commit))
      return commits().every(({ applied }) => applied === commit) && new Set(texts()).size === 1
    })
    const [first] = this.members.values()
    return first?.machine.texts ?? []
  }

  async close(): Promise<void> {
    const closing = Promise.all([...this.members.values()].map(({ node }) => node.close()))
    await this.clock.complete(closing)
    await this.network.close()
  }

  /** The leader, if there is exactly one and all agree on it. Throws if a term has two leaders. */
  private agreed(among: readonly bigint[]): bigint | undefined {
    const statuses = among.map((id) => this.member(id).node.status())
    const leaders = statuses.filter(({ state }) => state === 'leader')
    if (new Set(leaders.map(({ term }) => term)).size !== leaders.length) {
      throw new Error('two members lead one term')
    }
    const [leader] = leaders
    if (leader === undefined || leaders.length > 1) return undefined
    const same = statuses.every(
      ({ term, leaderId }) => term === leader.term && leaderId === leader.nodeId,
    )
    return same ? leader.nodeId : undefined
  }
}

/** Starts three members. Some messages between them arrive twice or late. */
export async function startWithRepeatedMessages(seed: number, random: Random): Promise<RaftGroup> {
  const group = await RaftGroup.start({}, seed)
  for (const id of [1n, 2n, 3n]) {
    await group.kill(id)
    const transport = repeating(group.network.transport(id), group.clock, random)
    await group.open(id, { transport })
  }
  return group
}

/** Duplicates some messages and delays others. */
function repeating(inner: Transport, clock: SimulatedClock, random: Random): Transport {
  let closed = false
  const later = (message: PeerMessage, bound: number) =>
    clock.schedule(random.below(bound), () => {
      if (!closed) inner.send([message])
    })
  return withOverrides(inner, {
    send: (messages) => {
      for (const message of messages) {
        if (random.below(3) === 0) later(message, 3000)
        if (random.below(8) === 0) later(message, 20)
        else inner.send([message])
      }
    },
    close: () => {
      closed = true
      return inner.close()
    },
  })
}
