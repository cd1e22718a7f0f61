import { errorMapping } from '../../../src/api/grpc/error-mapping.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import type { Random } from '../../../src/base/random.js'
import type { Clock } from '../../../src/base/time/clock.js'
import type { PeerMessage, PeerReceiver } from '../../../src/consensus/driver/index.js'
import { DescribeError, peerTimeouts } from '../../../src/consensus/peers/index.js'
import type { CallStatus } from '../../../src/net/rpc/call-context.js'
import type { PeerCluster, PeerClusterRequest } from '../../../src/wire/index.js'
import type { SimulatedProcess } from './process.js'

/** The network's behaviour between connected members. Rates are per thousand. */
export interface NetworkConditions {
  readonly minDelayMs: number
  readonly maxDelayMs: number
  readonly lostPerThousand: number
  readonly duplicatedPerThousand: number
  /** The rate of messages delayed by up to {@link slowMs}. */
  readonly slowPerThousand: number
  readonly slowMs: number
  /** Whether messages between two members arrive in the order they were sent. */
  readonly ordered: boolean
  /** The rate at which a snapshot transfer fails, per chunk. */
  readonly brokenPerThousand: number
}

export const reliableNetwork: NetworkConditions = {
  minDelayMs: 0.2,
  maxDelayMs: 3,
  lostPerThousand: 0,
  duplicatedPerThousand: 0,
  slowPerThousand: 0,
  slowMs: 0,
  ordered: true,
  brokenPerThousand: 0,
}

/** One incarnation of a member, as the network and its peers see it. */
export interface NetworkHost {
  readonly id: bigint
  readonly clusterId: bigint
  readonly machine: string
  readonly process: SimulatedProcess
  /** The `host:port` addresses at which the member listens. */
  readonly addresses: ReadonlySet<string>
  /** Undefined unless the member is listening and runs the group. */
  endpointOf(groupId: bigint): GroupEndpoint | undefined
  knows(member: bigint): boolean
  isConnected(member: bigint): boolean
  /** Opens a connection if possible, and then notifies every group. */
  connect(other: NetworkHost): void
  /** Tries to connect after losing a connection to or from `member`, and reports an exit. */
  redial(member: bigint): void
  /** Tells every group that `member` has refused a connection. */
  refusedBy(member: bigint): void
  /** The handshake, in which a removed caller learns of its removal. */
  admits(caller: NetworkHost): boolean
  readonly directoryId: bigint
  accepts(sender: NetworkHost, groupId: bigint): boolean
  trusts(caller: NetworkHost): boolean
  hasRemoved(member: bigint): boolean
  reportRemoval(dialed: bigint): void
  describe(request: PeerClusterRequest): Promise<PeerCluster>
}

/** One Raft group in a host. */
export interface GroupEndpoint {
  readonly host: NetworkHost
  readonly process: SimulatedProcess
  /** The same group in another member, if that member is listening. */
  counterpartAt(member: bigint): GroupEndpoint | undefined
  /** Calls `deliver` in the host's process, or `absent` if the sender is not served. */
  take(sender: GroupEndpoint, deliver: (receiver: PeerReceiver) => void, absent?: () => void): void
  /** Calls `broken` when the endpoint closes. Returns a function that unsubscribes. */
  onEnd(broken: () => void): () => void
}

/** What happens to the connections that one machine opens to another. */
export type Blocking = 'refused' | 'dropped'

/** How long a joining member waits for a cluster description. */
const describeTimeoutMs = 5000

/**
 * A network between named machines that drops, delays, reorders and duplicates messages, and can be
 * partitioned in either direction. Messages are routed by member ID, and join requests by URL.
 */
export class SimulatedNetwork {
  conditions: NetworkConditions = reliableNetwork
  /** Called for every message sent, even if it is then dropped. */
  onSent: (message: PeerMessage) => void = () => {}
  /** Called for every message delivered. */
  onDelivered: (message: PeerMessage, from: string, to: string) => void = () => {}
  /** Called when a snapshot transfer starts. */
  onSnapshot: () => void = () => {}
  /** Called when a peer request has been handled successfully. */
  onHandled: (groupId: bigint, request: Buffer) => void = () => {}
  /** The machines whose release neither sends nor reads the fields of early commit. */
  readonly withoutEarlyCommit = new Set<string>()
  readonly clock: Clock
  readonly random: Random
  /** The running members. */
  readonly #hosts = new Map<bigint, NetworkHost>()
  /** The machine of every member that has ever run. */
  readonly #machines = new Map<bigint, string>()
  readonly #cut = new Set<string>()
  readonly #closed = new Set<string>()
  readonly #blocked = new Map<string, Blocking>()
  /** Blocked links whose sender has yet to switch to the other machine's connection. */
  readonly #switching = new Set<string>()
  readonly #lastArrivalMs = new Map<string, number>()

  constructor(clock: Clock, random: Random) {
    this.clock = clock
    this.random = random
  }

  add(host: NetworkHost): void {
    this.#hosts.set(host.id, host)
    this.#machines.set(host.id, host.machine)
  }

  remove(host: NetworkHost): void {
    if (this.#hosts.get(host.id) === host) this.#hosts.delete(host.id)
  }

  get hosts(): Iterable<NetworkHost> {
    return this.#hosts.values()
  }

  hostOf(member: bigint): NetworkHost | undefined {
    return this.#hosts.get(member)
  }

  /** Empty for a member that has never run. */
  machineOf(member: bigint): string {
    return this.#machines.get(member) ?? ''
  }

  /** Drops all traffic in this direction, including messages in flight. */
  cutLink(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`)
  }

  /** Drops new traffic in this direction. Messages in flight still arrive, however late. */
  closeLink(from: string, to: string): void {
    this.#closed.add(`${from}>${to}`)
  }

  /**
   * Breaks the connections that `from` opens to `to`, as a firewall or a stopped proxy does. Once
   * `from` has noticed, its traffic takes the connection that `to` opened, unless that is blocked too.
   */
  blockConnections(from: string, to: string, how: Blocking): void {
    const link = `${from}>${to}`
    if (this.#blocked.has(link)) return
    this.#blocked.set(link, how)
    this.#switching.add(link)
    if (how === 'refused') {
      this.#between(from, to, (dialer, other) => {
        dialer.redial(other.id)
        if (this.blockingOf(to, from) !== undefined) other.redial(dialer.id)
      })
    }
    const { pingIntervalMs } = peerTimeouts(0)
    const noticeMs = how === 'refused' ? 0 : 2 * pingIntervalMs + this.random.below(pingIntervalMs)
    this.clock.schedule(noticeMs + this.delayMs() + this.delayMs(), () => {
      if (this.#switching.delete(link)) this.#between(from, to, (one, other) => one.connect(other))
    })
  }

  unblockConnections(from: string, to: string): void {
    this.#switching.delete(`${from}>${to}`)
    if (!this.#blocked.delete(`${from}>${to}`)) return
    this.#between(from, to, (one, other) => {
      one.connect(other)
      other.connect(one)
    })
  }

  blockingOf(from: string, to: string): Blocking | undefined {
    return this.#blocked.get(`${from}>${to}`)
  }

  restoreLinks(): void {
    if (this.#cut.size + this.#closed.size + this.#blocked.size === 0) return
    this.#blocked.clear()
    this.#switching.clear()
    this.#cut.clear()
    this.#closed.clear()
    for (const from of this.hosts) for (const to of this.hosts) from.connect(to)
  }

  isCut(from: string, to: string): boolean {
    if (this.#cut.size + this.#blocked.size === 0) return false
    const link = `${from}>${to}`
    if (this.#cut.has(link) || this.#switching.has(link)) return true
    return this.#blocked.has(link) && this.#blocked.has(`${to}>${from}`)
  }

  /** The peers of an exited process see their connections close, and try to connect again. */
  processExited({ id, machine }: NetworkHost): void {
    for (const other of this.hosts) {
      if (other.knows(id)) this.afterDelay(machine, other.machine, () => other.redial(id))
    }
  }

  /** Calls `refused` unless the connection is accepted or gets no response. */
  dial(from: string, member: bigint, refused: () => void): void {
    const to = this.machineOf(member)
    const travel = (start: string, end: string, arrive: () => void) =>
      this.clock.schedule(this.delayMs(), () => {
        if (!this.#cut.has(`${start}>${end}`)) arrive()
      })
    travel(from, to, () => {
      const blocking = this.blockingOf(from, to)
      const isListening = (this.hostOf(member)?.addresses.size ?? 0) > 0
      if (blocking === undefined ? !isListening : blocking === 'refused') travel(to, from, refused)
    })
  }

  carry(sender: GroupEndpoint, sent: PeerMessage): void {
    const message = this.#asKnownTo(sender.host.machine, sent)
    this.onSent(message)
    const { lostPerThousand, duplicatedPerThousand } = this.conditions
    const to = this.machineOf(message.to)
    const link = `${sender.host.machine}>${to}`
    if (this.isCut(sender.host.machine, to) || this.#closed.has(link)) return
    if (this.chance(lostPerThousand)) return
    this.#deliverLater(sender, to, link, message)
    if (this.chance(duplicatedPerThousand)) this.#deliverLater(sender, to, link, message)
  }

  /** Sends a joining member's request to the member that listens at `url`. */
  describeCluster(
    from: string,
    process: SimulatedProcess,
    url: string,
    request: PeerClusterRequest,
  ): Promise<PeerCluster> {
    const { host: address, hostname: to } = new URL(url)
    return new Promise((resolve, reject) => {
      const fail = (outcome: CallStatus | string) =>
        process.run(() => reject(new DescribeError(url, outcome)))
      const cut = () => fail('connection failed')
      process.schedule(describeTimeoutMs, () => fail('request timed out'))
      const arrive = () => {
        const host = [...this.hosts].find(({ addresses }) => addresses.has(address))
        if (host === undefined || this.blockingOf(from, to)) return fail('connection refused')
        const back = (finish: () => void) => this.afterDelay(to, from, finish, cut)
        host.process.run(() => {
          host.describe(request).then(
            (cluster) => back(() => process.run(() => resolve(cluster))),
            (error: Error) => back(() => fail(errorMapping(silentLogger)(error))),
          )
        })
      }
      this.afterDelay(from, to, arrive, cut)
    })
  }

  chance(perThousand: number): boolean {
    return perThousand > 0 && this.random.below(1000) < perThousand
  }

  /** Draws the latency of one message. */
  delayMs(): number {
    const { minDelayMs, maxDelayMs, slowPerThousand, slowMs } = this.conditions
    const spreadMs = this.chance(slowPerThousand) ? slowMs : maxDelayMs - minDelayMs
    return minDelayMs + (spreadMs * this.random.below(1000)) / 1000
  }

  afterDelay(from: string, to: string, arrive: () => void, fail?: () => void): void {
    this.clock.schedule(this.delayMs(), () => {
      if (this.isCut(from, to)) fail?.()
      else arrive()
    })
  }

  /** Calls `act` with the members on two machines, if both are running. */
  #between(from: string, to: string, act: (from: NetworkHost, to: NetworkHost) => void): void {
    const [one, other] = [from, to].map((name) =>
      [...this.hosts].find(({ machine }) => machine === name),
    )
    if (one !== undefined && other !== undefined) act(one, other)
  }

  #deliverLater(sender: GroupEndpoint, to: string, link: string, message: PeerMessage): void {
    let atMs = this.clock.nowMs() + this.delayMs()
    if (this.conditions.ordered) {
      atMs = Math.max(atMs, this.#lastArrivalMs.get(link) ?? 0)
      this.#lastArrivalMs.set(link, atMs)
    }
    this.clock.schedule(atMs - this.clock.nowMs(), () => {
      if (this.isCut(sender.host.machine, to)) return
      const endpoint = sender.counterpartAt(message.to)
      if (endpoint === undefined) return
      this.onDelivered(message, sender.host.machine, to)
      if (message.type === 'proposals' && !endpoint.host.trusts(sender.host)) return
      endpoint.take(sender, (receiver) => receiver.receive(this.#asKnownTo(to, message)))
    })
  }

  #asKnownTo(machine: string, message: PeerMessage): PeerMessage {
    if (!this.withoutEarlyCommit.has(machine)) return message
    if (message.type === 'append-request') return { ...message, permit: undefined }
    if (message.type === 'heartbeat-request') return { ...message, revokedToken: undefined }
    return message.type === 'heartbeat-response' ? { ...message, report: undefined } : message
  }
}
