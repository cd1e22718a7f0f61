import type { Socket } from 'node:net'
import type { Channel, Metadata } from '@grpc/grpc-js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { type Address, endpointOf, tcpKeepaliveMs } from '../../base/network/address.js'
import type { Clock } from '../../base/time/clock.js'
import { areTimersFaked, setImmediate } from '../../base/time/timers.js'
import {
  closedReason,
  connectTls,
  describeTlsFailure,
  type TlsFailure,
  tlsFailureOf,
} from '../../net/tls/index.js'
import { authenticateMethod } from '../../wire/generated/auth-service.js'
import { HealthService } from '../../wire/generated/services.js'
import { methodRows } from '../../wire/methods.js'
import { type CallOwner, type CallStream, connectionLost, GrpcCall } from './grpc-call.js'
import { createGrpcChannel } from './grpc-channel.js'
import { Liveness } from './liveness.js'
import type { Grpc } from './load-grpc.js'
import type { NameLookup } from './name-lookup.js'
import type { CallReceiver } from './open-call.js'
import type { TlsSource } from './tls-source.js'

export interface ServerAddress extends Address {
  /** A Unix socket to connect to. If set, `host` is only the TLS server name. */
  readonly path?: string
  /** Undefined means plaintext. */
  readonly tls: Pick<TlsSource, 'current'> | undefined
}

export interface ServerConnectionOptions {
  readonly grpc: Grpc
  readonly address: ServerAddress
  readonly name: NameLookup
  readonly clock: Clock
  readonly pingIntervalMs: number
}

export interface ConnectionFailure {
  readonly reason: string
  readonly tlsFailure?: TlsFailure | undefined
  /** The port refused the connection, or the Unix socket does not exist. */
  readonly hasNoListener?: boolean
}

export interface ConnectionListener {
  /** How long the server may take to respond to a probe before it counts as stalled. */
  probeTimeoutMs(): number
  onConnected(): void
  /** Called repeatedly while the server is stalled. */
  onStalled(): void
  onTooManyPings(): void
  /** The connection takes no more calls. Those that are open may still finish. */
  onClosing(): void
  /** Called once if the connection fails or has closed, but never after `destroy`. */
  onLost(failure: ConnectionFailure): void
}

export interface CallRequest {
  readonly path: string
  readonly metadata: Readonly<Record<string, string>>
  /** The first message. Only a call that stays open may start without one. */
  readonly message?: Buffer
  /** Leaves the request stream open, as a watch needs. */
  readonly staysOpen?: boolean
  /** Nothing depends on this call alone, so a closing connection does not wait for it. */
  readonly isStandby?: boolean
  /** The request only reads, although its method can write. */
  readonly isRead?: boolean | undefined
}

/** A connection is given up once all its new streams have failed for this long. */
const maxFailingMs = 1000

/** Any response will do, including UNIMPLEMENTED. */
const probeRequest: CallRequest = {
  path: HealthService.check.path,
  metadata: {},
  message: Buffer.alloc(0),
}

/**
 * One grpc-js connection to one server. It never reconnects, so that its owner chooses the next
 * server and logs in there, and it does not keep the process alive once connected.
 */
export class ServerConnection {
  readonly #grpc: Grpc
  readonly #clock: Clock
  readonly #address: ServerAddress
  readonly #name: NameLookup
  readonly #pingIntervalMs: number
  readonly #listener: ConnectionListener
  readonly #liveness: Liveness
  readonly #dialing = new AbortController()
  readonly #sockets = new Set<Socket>()
  /** The sockets below TLS, which also count the bytes of an incomplete record. */
  readonly #rawSockets: Socket[] = []
  readonly #calls = new Map<GrpcCall, CallRequest>()
  readonly #metadata = new WeakMap<object, Metadata>()
  #login: GrpcCall | undefined
  #channel: Channel | undefined
  #state: 'connecting' | 'open' | 'closing' | 'destroyed' = 'connecting'
  #socketError: ConnectionFailure | undefined
  #failingSinceMs: number | undefined

  constructor(options: ServerConnectionOptions, listener: ConnectionListener) {
    const { grpc, address, name, clock, pingIntervalMs } = options
    this.#grpc = grpc
    this.#clock = clock
    this.#address = address
    this.#name = name
    // A test that advances fake timers would send pings faster than a server allows.
    this.#pingIntervalMs = areTimersFaked() ? Number.POSITIVE_INFINITY : pingIntervalMs
    this.#listener = listener
    this.#liveness = new Liveness({
      clock,
      pingIntervalMs: this.#pingIntervalMs,
      probeTimeoutMs: () => listener.probeTimeoutMs(),
      bytesRead: () => this.#bytesRead(),
      unansweredBytes: () => this.#unansweredBytes(),
      isLoggingIn: () => this.#login !== undefined,
      probe: () => this.#probe(),
      onStalled: () => listener.onStalled(),
      onDead: () => this.#lose({ reason: 'the server is not responding to pings' }),
    })
    this.#connect().catch((error: unknown) => this.#lose({ reason: messageOf(error) }))
  }

  /** Whether the server has sent nothing since a request, not even for a probe. */
  get isStalled(): boolean {
    return this.#liveness.isStalled
  }

  /** Includes calls that wait for a stream. */
  get callCount(): number {
    return this.#calls.size
  }

  /** @throws MetastoreError `unreachable` if the connection takes no more calls */
  call(request: CallRequest, receiver: CallReceiver): GrpcCall {
    const { path, metadata, message, staysOpen } = request
    const channel = this.#channel
    if (channel === undefined || !this.#takesCalls()) throw new MetastoreError('unreachable')
    const stream = createCall(channel, path)
    const call = new GrpcCall(stream, this.#metadataOf(metadata), receiver, this.#callOwner)
    this.#calls.set(call, request)
    if (path === authenticateMethod.path) this.#login = call
    if (message !== undefined) call.send(message)
    if (!staysOpen) stream.halfClose()
    return call
  }

  /** Fails the open reads, watches and logins with `connection-lost`. Writes keep waiting. */
  abandonReads(): void {
    for (const [call, { path, isRead }] of [...this.#calls]) {
      if (isRead || methodRows.get(path)?.movable) call.abandon()
    }
  }

  /** Stops accepting calls and closes the connection once open calls finish. Idempotent. */
  close(): void {
    if (this.#state !== 'open') return
    // The channel stays open, because grpc-js drops the calls of a closed one at its next ping.
    this.#state = 'closing'
    this.#finishClosing()
  }

  /** Closes the connection in the next event loop turn, failing open calls. Idempotent. */
  destroy(): void {
    if (this.#state === 'destroyed') return
    this.#state = 'destroyed'
    this.#liveness.stop()
    this.#channel?.close()
    // Deferred, so that statuses already received are delivered and Node is not parsing frames.
    setImmediate(() => {
      for (const socket of this.#sockets) socket.destroy()
      this.#dialing.abort()
      for (const call of [...this.#calls.keys()]) call.end(connectionLost)
    })
  }

  async #connect(): Promise<void> {
    const { host, port, path, tls } = this.#address
    const { signal } = this.#dialing
    const targets =
      path === undefined
        ? (await this.#name.addresses()).map((address) => ({ host: address, port }))
        : [{ path }]
    if (this.#state === 'destroyed') return
    this.#channel = createGrpcChannel(this.#grpc, {
      addresses: targets.map((target) => ({
        ...target,
        // Given a signal that has already aborted, Node reports an error but still opens the socket.
        get signal() {
          return signal.aborted ? undefined : signal
        },
      })),
      authority: path === undefined ? endpointOf(this.#address) : host,
      isSecure: tls !== undefined,
      pingIntervalMs: this.#pingIntervalMs,
      prepare: (socket) => this.#prepare(socket),
    })
    this.#channel.getConnectivityState(true)
    this.#followState(this.#channel)
  }

  #followState(channel: Channel): void {
    if (this.#state === 'closing' || this.#state === 'destroyed') return
    const { READY, TRANSIENT_FAILURE } = this.#grpc.connectivityState
    const state = channel.getConnectivityState(false)
    if (this.#state === 'open' && state !== READY) {
      this.#listener.onClosing()
    } else if (state === TRANSIENT_FAILURE) {
      this.#reportFailure(channel)
    } else {
      channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () =>
        this.#followState(channel),
      )
      if (state !== READY || this.#state === 'open') return
      this.#state = 'open'
      this.#listener.onConnected()
    }
  }

  /** grpc-js reveals why it could not connect only in the status of a call, which it does not send. */
  #reportFailure(channel: Channel): void {
    if (this.#sockets.size > 0 || this.#socketError !== undefined) {
      this.#loseSocket()
      return
    }
    createCall(channel, probeRequest.path).start(new this.#grpc.Metadata(), {
      onReceiveMetadata: () => {},
      onReceiveMessage: () => {},
      onReceiveStatus: ({ details }) => {
        const reason = details.replace(/^.*?Last error: (Error: )?|\.? Resolution note:.*$/g, '')
        const noListener = this.#address.path === undefined ? /ECONNREFUSED/ : /^connect ENOENT/
        this.#lose({ reason, hasNoListener: noListener.test(reason) })
      },
    })
  }

  async #prepare(connected: Socket): Promise<Socket> {
    const { tls } = this.#address
    connected.on('error', () => {})
    if (this.#state !== 'connecting') {
      // grpc-js may dial again after its channel was closed, and would leave this socket open.
      connected.destroy()
      throw new Error('the connection is not reopened')
    }
    if (connected.remoteAddress !== undefined) this.#name.markUsed(connected.remoteAddress)
    connected.setKeepAlive(true, tcpKeepaliveMs)
    const socket =
      tls === undefined
        ? connected
        : connectTls(this.#address, { ...tls.current(), socket: connected })
    // grpc-js would keep the process alive while any call is open, even an unread watch.
    socket.unref()
    socket.ref = () => socket
    this.#sockets.add(socket)
    this.#rawSockets.push(connected)
    socket.on('error', (error) => {
      const reason = describeTlsFailure(error) ?? messageOf(error)
      this.#socketError ??= { reason, tlsFailure: tlsFailureOf(error) }
    })
    socket.once('close', () => {
      this.#sockets.delete(socket)
      if (this.#sockets.size === 0) this.#loseSocket()
    })
    if (tls === undefined) return socket
    return new Promise((resolve, reject) => {
      socket.once('secureConnect', () => resolve(socket)).once('error', reject)
    })
  }

  #metadataOf(entries: Readonly<Record<string, string>>): Metadata {
    let metadata = this.#metadata.get(entries)
    if (metadata === undefined) {
      metadata = new this.#grpc.Metadata()
      for (const [key, value] of Object.entries(entries)) metadata.set(key, value)
      this.#metadata.set(entries, metadata)
    }
    return metadata
  }

  #bytesRead(): number {
    let bytes = 0
    for (const socket of this.#rawSockets) bytes += socket.bytesRead
    return bytes
  }

  #unansweredBytes(): number | undefined {
    if (this.#calls.size === 0 || this.#state === 'destroyed') return undefined
    let bytes = 0
    for (const call of this.#calls.keys()) bytes += call.unansweredBytes
    return bytes
  }

  #isReady(): boolean {
    return this.#channel?.getConnectivityState(false) === this.#grpc.connectivityState.READY
  }

  #takesCalls(): boolean {
    return this.#state === 'open' && this.#isReady()
  }

  #probe(): void {
    if (this.#takesCalls()) this.call(probeRequest, { onMessage: () => {}, onEnd: () => {} })
  }

  readonly #callOwner: CallOwner = {
    onSend: () => this.#liveness.expectReply(),
    onThrottled: () => {
      // grpc-js hides the text of a GOAWAY. A reset of one stream leaves the channel ready.
      if (!this.#isReady()) this.#listener.onTooManyPings()
    },
    onResponse: () => {
      this.#failingSinceMs = undefined
    },
    onNoResponse: (isFinal) => {
      const nowMs = this.#clock.nowMs()
      this.#failingSinceMs ??= nowMs
      const isWorn = isFinal || nowMs - this.#failingSinceMs >= maxFailingMs
      if (isWorn && this.#state === 'open') this.#listener.onClosing()
    },
    onDone: (call) => {
      this.#calls.delete(call)
      if (call === this.#login) this.#login = undefined
      this.#finishClosing()
    },
  }

  /** grpc-js would wait for the server to close its side, which an unresponsive one never does. */
  #finishClosing(): void {
    if (this.#state !== 'closing') return
    for (const { isStandby } of this.#calls.values()) if (!isStandby) return
    this.#loseSocket()
  }

  #loseSocket(): void {
    this.#lose(this.#socketError ?? { reason: closedReason(this.#address.tls !== undefined) })
  }

  #lose(failure: ConnectionFailure): void {
    if (this.#state === 'destroyed') return
    this.destroy()
    this.#listener.onLost(failure)
  }
}

/** Sets no deadline, because the caller cancels a call that is late. */
function createCall(channel: Channel, path: string): CallStream {
  return channel.createCall(path, Number.POSITIVE_INFINITY, null, null, null)
}
