import { invariant } from '../../../src/base/errors/errors.js'
import { metastoreVersion } from '../../../src/base/version.js'
import { ExitDetector } from '../../../src/consensus/peers/exit-detector.js'
import type { PeerNetworkOptions, PeerUrls } from '../../../src/consensus/peers/index.js'
import type { PeerConnections } from '../../../src/member/environment.js'
import type { PeerCluster, PeerClusterRequest } from '../../../src/wire/index.js'
import { Endpoint, unreachable } from './endpoint.js'
import type { NetworkHost, SimulatedNetwork } from './network.js'
import type { SimulatedProcess } from './process.js'

type Options = Omit<PeerNetworkOptions, 'clock' | 'random' | 'logger'>

/** The peer connections of one incarnation of a member, shared by all its Raft groups. */
export class SimulatedPeers implements PeerConnections, NetworkHost {
  readonly id: bigint
  readonly clusterId: bigint
  readonly machine: string
  readonly process: SimulatedProcess
  readonly addresses = new Set<string>()
  /** The members that this one is told to connect to. */
  peers: PeerUrls = new Map()
  readonly #network: SimulatedNetwork
  readonly #options: Options
  readonly #groups = new Map<bigint, Endpoint>()
  /** Unlisted members that have connected to this one. */
  readonly #introduced = new Set<bigint>()
  #isClosed = false

  constructor(
    network: SimulatedNetwork,
    machine: string,
    process: SimulatedProcess,
    options: Options,
  ) {
    this.id = options.memberId
    this.clusterId = options.clusterId
    this.machine = machine
    this.process = process
    this.#network = network
    this.#options = options
    network.add(this)
    this.setPeers(options.peers)
  }

  async listen(url: Parameters<PeerConnections['listen']>[0]): Promise<number> {
    invariant('port' in url, 'simulated peers listen on TCP ports')
    const { port } = url
    this.addresses.add(`${this.machine}:${port}`)
    for (const other of this.#network.hosts) other.connect(this)
    for (const host of this.#network.hosts) if (#dialStrangers in host) host.#dialStrangers()
    return port
  }

  transport(groupId: bigint): Endpoint {
    invariant(!this.#groups.has(groupId), 'each group has one transport')
    const endpoint = new Endpoint(this.#network, this, groupId, () => this.#groups.delete(groupId))
    this.#groups.set(groupId, endpoint)
    return endpoint
  }

  setPeers(peers: PeerUrls): void {
    const before = this.peers
    this.peers = peers
    for (const id of peers.keys()) this.#introduced.delete(id)
    for (const other of this.#network.hosts) {
      if (peers.has(other.id) && !before.has(other.id)) this.connect(other)
      // A member that is disconnected tries to reconnect.
      if (!peers.has(other.id) && before.has(other.id)) other.connect(this)
    }
  }

  versionOf(): string {
    return metastoreVersion
  }

  isConnected(id: bigint): boolean {
    const other = this.#network.hostOf(id)
    return other !== undefined && this.#canReach(other)
  }

  /** Takes effect immediately, so it also serves for a crash. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.addresses.clear()
    this.#network.remove(this)
    for (const endpoint of [...this.#groups.values()]) endpoint.end()
  }

  knows(id: bigint): boolean {
    return this.peers.has(id) || this.#introduced.has(id)
  }

  endpointOf(groupId: bigint): Endpoint | undefined {
    return this.addresses.size === 0 ? undefined : this.#groups.get(groupId)
  }

  connect(other: NetworkHost): void {
    if (!this.#canReach(other)) return
    const notify = () => {
      for (const endpoint of this.#groups.values()) endpoint.connected(other.id)
    }
    this.#network.afterDelay(this.machine, other.machine, () => {
      other.process.run(() => {
        if (other.admits(this)) this.process.run(notify)
      })
    })
  }

  redial(member: bigint): void {
    const network = this.#network
    const detector = new ExitDetector(0)
    detector.connectionLost(1, network.clock.nowMs())
    network.dial(this.machine, member, () => {
      const other = network.hostOf(member)
      const hasConnected = other !== undefined && other.addresses.size > 0 && other.knows(this.id)
      if (hasConnected && !network.blockingOf(other.machine, this.machine)) detector.heardOn(other)
      if (detector.attemptFailed(true)) this.refusedBy(member)
    })
  }

  refusedBy(member: bigint): void {
    this.process.run(() => {
      for (const endpoint of this.#groups.values()) endpoint.refused(member)
    })
  }

  admits(caller: NetworkHost): boolean {
    if (this.#isClosed || caller.clusterId !== this.clusterId) return false
    if (this.hasRemoved(caller.id)) {
      this.#network.afterDelay(this.machine, caller.machine, () => caller.reportRemoval(this.id))
      return false
    }
    if (!this.knows(caller.id)) {
      this.#introduced.add(caller.id)
      this.connect(caller)
    }
    return true
  }

  get directoryId(): bigint {
    return this.#options.directoryId?.() ?? 0n
  }

  accepts(sender: NetworkHost, groupId: bigint): boolean {
    return this.#options.accepts?.(sender.id, sender.directoryId, groupId) ?? true
  }

  trusts(caller: NetworkHost): boolean {
    return this.#options.isUntrusted?.(caller.id) !== true
  }

  hasRemoved(member: bigint): boolean {
    return this.#options.isRemoved?.(member) === true
  }

  reportRemoval(dialed: bigint, isStranger = false): void {
    this.process.run(() => {
      if (!this.#isClosed) this.#options.onRemoved?.(dialed, isStranger)
    })
  }

  async describe(request: PeerClusterRequest): Promise<PeerCluster> {
    const cluster = await this.#options.describeCluster?.(request)
    if (cluster === undefined) throw unreachable()
    return cluster
  }

  /** Models the handshake with another member at a listed peer's address. */
  #dialStrangers(): void {
    const network = this.#network
    for (const [id, urls] of this.peers) {
      for (const other of network.hosts) {
        if (other.clusterId !== this.clusterId) continue
        if (other.id === id || !other.hasRemoved(this.id)) continue
        if (!urls.some((url) => other.addresses.has(new URL(url).host))) continue
        if (
          network.isCut(this.machine, other.machine) ||
          network.isCut(other.machine, this.machine)
        )
          continue
        network.afterDelay(other.machine, this.machine, () => this.reportRemoval(id, true))
      }
    }
  }

  #canReach(other: NetworkHost): boolean {
    if (other === this || other.addresses.size === 0 || !this.knows(other.id)) return false
    const network = this.#network
    return (
      !network.isCut(this.machine, other.machine) && !network.isCut(other.machine, this.machine)
    )
  }
}
