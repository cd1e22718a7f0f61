import { connect, createServer, type Server, type Socket } from 'node:net'
import { errorMapping } from '../../../src/api/grpc/error-mapping.js'
import { type CancelSignal, CancelSource } from '../../../src/base/async/cancel-signal.js'
import type { Logger } from '../../../src/base/logging/logger.js'
import { type Clock, systemClock } from '../../../src/base/time/clock.js'
import type { PeerMessage, PeerReceiver, Transport } from '../../../src/consensus/driver/index.js'
import {
  type PeerLimits,
  PeerNetwork,
  type PeerNetworkOptions,
  type PeerUrls,
} from '../../../src/consensus/peers/index.js'
import type { Host, HostOptions } from '../../../src/net/rpc/host.js'
import { type HostKind, newHost } from '../../support/hosts.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'
import { seededRandom } from '../../support/seeded-random.js'
import { waitFor } from '../../support/wait-for.js'

export const clusterId = 0xc1n
export const groupId = 0xf00dn
export const never: CancelSignal = new CancelSource()

/** A fake node that records what it receives and returns scripted responses. */
export class RecordingReceiver implements PeerReceiver {
  readonly messages: PeerMessage[] = []
  readonly connectedTo: bigint[] = []
  readonly refusedBy: bigint[] = []
  onMessage: (message: PeerMessage) => void = () => {}
  onRequest: PeerReceiver['handleRequest'] = async (_from, request) => request
  onSnapshot: PeerReceiver['receiveSnapshot'] = async (_request, pieces) => {
    for await (const _piece of pieces);
  }

  receive(message: PeerMessage): void {
    this.messages.push(message)
    this.onMessage(message)
  }

  connected(peer: bigint): void {
    this.connectedTo.push(peer)
  }

  refused(peer: bigint): void {
    this.refusedBy.push(peer)
  }

  receiveSnapshot(...snapshot: Parameters<PeerReceiver['receiveSnapshot']>): Promise<void> {
    return this.onSnapshot(...snapshot)
  }

  handleRequest(from: bigint, request: Buffer, signal: CancelSignal): Promise<Buffer> {
    return this.onRequest(from, request, signal)
  }
}

/** A member's network, with its own listening host and a recording receiver. */
export class TestPeer {
  readonly lines: Line[]
  readonly receiver = new RecordingReceiver()
  readonly network: PeerNetwork
  readonly transport: Transport
  readonly id: bigint
  readonly url: string
  readonly clock: CountingClock
  readonly #host: Host

  private constructor(
    id: bigint,
    network: PeerNetwork,
    host: Host,
    port: number,
    clock: CountingClock,
    lines: Line[],
    readonly countErrors: () => number,
  ) {
    this.lines = lines
    this.id = id
    this.network = network
    this.#host = host
    this.url = `http://127.0.0.1:${port}`
    this.clock = clock
    this.transport = network.transport(groupId)
    this.transport.start(this.receiver)
  }

  static async start(options: TestPeerOptions): Promise<TestPeer> {
    const lines: Line[] = []
    const clock = new CountingClock()
    const network = new PeerNetwork({
      memberId: options.id,
      clusterId: options.clusterId ?? clusterId,
      peers: options.peers ?? new Map(),
      ownUrls: () => options.ownUrls ?? [],
      clock,
      ...options.network,
      random: seededRandom(Number(options.id)),
      logger: recordingLogger(lines),
      limits: { minReconnectDelayMs: 10, maxReconnectDelayMs: 100, ...options.limits },
    })
    let errors = 0
    const onError = () => {
      errors++
    }
    const host = makeHost(options.kind ?? 'own', network, recordingLogger(lines), onError)
    const port = await host.bind('127.0.0.1', options.port ?? 0)
    return new TestPeer(options.id, network, host, port, clock, lines, () => errors)
  }

  get port(): number {
    return Number(new URL(this.url).port)
  }

  /** Number of RPCs to this peer that failed. */
  get rejectedCalls(): number {
    return this.countErrors()
  }

  /** Connections that this peer has dialed. The receiver is also told of each switch to a tunnel. */
  get directConnections(): number {
    return this.lines.filter(
      ({ message, fields }) => message.startsWith('established') && fields?.address,
    ).length
  }

  warnings(text: string): Line[] {
    return this.lines.filter(({ level, message }) => level === 'warn' && message.includes(text))
  }

  async close(): Promise<void> {
    await this.network.close()
    await this.#host.close({ graceMs: 0 })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

interface TestPeerOptions {
  readonly id: bigint
  readonly kind?: HostKind
  readonly clusterId?: bigint
  readonly peers?: PeerUrls
  readonly ownUrls?: readonly string[]
  readonly limits?: Partial<PeerLimits>
  readonly port?: number
  readonly network?: Partial<PeerNetworkOptions>
}

/** Connects the peers in a full mesh. */
export function connectPeers(...processes: readonly TestPeer[]): void {
  const peers = new Map(processes.map(({ id, url }) => [id, [url]] as const))
  for (const { network } of processes) network.setPeers(peers)
}

export async function waitUntilConnected(a: TestPeer, b: TestPeer): Promise<void> {
  await waitFor('both are connected', () => {
    return a.network.isConnected(b.id) && b.network.isConnected(a.id)
  })
}

export class CountingClock implements Clock {
  /** The timers that have not fired and are not canceled. */
  readonly running = new Set<object>()

  nowMs(): number {
    return systemClock.nowMs()
  }

  schedule(delayMs: number, callback: () => void) {
    const token = {}
    this.running.add(token)
    const timer = systemClock.schedule(delayMs, () => {
      this.running.delete(token)
      callback()
    })
    return {
      cancel: () => {
        this.running.delete(token)
        timer.cancel()
      },
    }
  }
}

/** A proxy in front of a peer that can corrupt or block traffic. */
export class FaultyProxy {
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  readonly url: string
  /** Called with all bytes sent to the peer, and may modify them. */
  alter: (bytes: Buffer) => void = () => {}
  connections = 0
  /** What happens to new connections. */
  newConnections: 'forwarded' | 'refused' | 'dropped' = 'forwarded'

  private constructor(server: Server, port: number) {
    this.#server = server
    this.url = `http://127.0.0.1:${port}`
  }

  static async to(targetPort: number): Promise<FaultyProxy> {
    const server = createServer()
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const address = server.address()
    const proxy = new FaultyProxy(server, typeof address === 'object' ? (address?.port ?? 0) : 0)
    server.on('connection', (socket) => proxy.#join(socket, targetPort))
    return proxy
  }

  get openSockets(): number {
    return this.#sockets.size
  }

  /** Closes all connections. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Stops forwarding but keeps all connections open. */
  freeze(): void {
    for (const socket of this.#sockets) socket.removeAllListeners('data').pause()
  }

  async close(): Promise<void> {
    this.cut()
    await new Promise((resolve) => this.#server.close(resolve))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #join(near: Socket, targetPort: number): void {
    this.connections++
    if (this.newConnections === 'refused') return void near.resetAndDestroy()
    const far = connect({ port: targetPort, host: '127.0.0.1', noDelay: true })
    for (const socket of [near, far]) {
      this.#sockets.add(socket)
      socket.on('error', () => {})
      socket.on('close', () => {
        this.#sockets.delete(socket)
        near.destroy()
        far.destroy()
      })
    }
    if (this.newConnections === 'dropped') return
    near.on('data', (bytes) => {
      this.alter(bytes)
      pass(bytes, near, far)
    })
    far.on('data', (bytes) => pass(bytes, far, near))
  }
}

/** Forwards bytes with backpressure. */
function pass(bytes: Buffer, from: Socket, to: Socket): void {
  if (to.write(bytes)) return
  from.pause()
  to.once('drain', () => from.resume())
}

function makeHost(kind: HostKind, network: PeerNetwork, logger: Logger, onError: () => void): Host {
  const describe = errorMapping(logger)
  const options: HostOptions = {
    routes: network.routes(),
    errorToStatus: (thrown) => {
      onError()
      return describe(thrown)
    },
    maxReceiveBytes: network.maxReceiveBytes,
    maxConcurrentStreams: 10_000,
  }
  return newHost(kind, options, (error) => logger.error('trouble', { error }))
}

export function heartbeat(from: bigint, to: bigint, commit: number): PeerMessage {
  return { type: 'heartbeat-request', from, to, term: 1, commit, readRound: 0 }
}

/** An append of one entry after `previousIndex`. */
export function append(
  from: bigint,
  to: bigint,
  previousIndex: number,
  data = Buffer.from('data'),
): PeerMessage {
  const entries = [{ index: previousIndex + 1, term: 1, kind: 'normal' as const, data }]
  const previousTerm = previousIndex === 0 ? 0 : 1
  return {
    type: 'append-request',
    from,
    to,
    term: 1,
    previousIndex,
    previousTerm,
    entries,
    commit: 0,
  }
}
