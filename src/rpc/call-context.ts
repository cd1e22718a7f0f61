import type { Socket } from 'node:net'
import { type PeerCertificate, TLSSocket } from 'node:tls'
import { endpointOf } from '../base/address.js'
import type { Caller } from '../base/caller.js'
import type { CancelSignal } from '../base/cancel-signal.js'
import type { MetastoreError } from '../base/errors.js'
import type { RequestTiming } from '../base/request-timing.js'

/** The client's end of a call's connection. */
export interface Peer {
  /** Such as `127.0.0.1:41234`. */
  readonly address: string
  /** The client's TLS certificate; undefined: it has shown none that the server trusts. */
  readonly certificate: PeerCertificate | undefined
}

export type CallEndListener = (status: CallStatus) => void

/** What handlers and interceptors know of a call, whatever host carries it. */
export interface CallContext {
  /**
   * Aborts when the client cancels the call or disconnects, when the deadline passes, and when the host closes. The
   * reason is a MetastoreError: `context-canceled`, `deadline-exceeded` or `server-stopped`.
   */
  readonly signal: CancelSignal
  /**
   * Ends the call from outside its handler: aborts {@link signal}, and fails the handler's read of further requests
   * with `reason`. The call's status is made of `reason`, unless the handler throws something else. A second call
   * does nothing.
   */
  abort(reason: MetastoreError): void
  /**
   * `listener` is called once, with the status that the call ends with, also when its client is gone. It must not
   * throw.
   */
  onEnd(listener: CallEndListener): void
  /** The time from the start of the call to its deadline; undefined: the client has set no deadline. */
  readonly timeoutMs: number | undefined
  /**
   * The value of a metadata key, which is given in lower case. Several values are joined by `, `. The value of a key
   * that ends with `-bin` is base64.
   */
  metadata(key: string): string | undefined
  readonly peer: Peer
  /** On whose behalf the call is made. An interceptor sets it; reading it on a host without one throws. */
  caller: Caller
  /** Set by an interceptor that wants to know where the call spends its time. */
  timing: RequestTiming | undefined
  /** The size of the messages that have come so far, and of those that were sent. */
  readonly receivedBytes: number
  readonly sentBytes: number
}

/** How a call ended: one of gRPC's status codes, and a text for people. */
export interface CallStatus {
  readonly code: number
  readonly message: string
}

/** The request that an error belongs to. */
export interface FailedCall {
  /** Such as `/etcdserverpb.KV/Put`. */
  readonly path: string
  /** Why its signal was aborted; undefined if it was not. */
  readonly reason: unknown
}

/** Makes the status that a client gets of what a handler threw. Must not throw. */
export type ErrorToStatus = (thrown: unknown, call?: FailedCall) => CallStatus

/** The status codes that this folder uses itself. */
export const statusCodes = {
  ok: 0,
  unknown: 2,
  resourceExhausted: 8,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
} as const

/** The client's end of a socket. */
export class SocketPeer implements Peer {
  readonly address: string
  /** Whether the connection is encrypted. */
  readonly isSecure: boolean
  readonly #socket: Socket
  #certificate: PeerCertificate | undefined

  constructor(socket: Socket) {
    const { remoteAddress: host = 'unknown', remotePort: port = 0 } = socket
    this.address = endpointOf({ host, port })
    this.isSecure = socket instanceof TLSSocket
    this.#socket = socket
  }

  /** Read at most once for a connection, because Node decodes the certificate each time. */
  get certificate(): PeerCertificate | undefined {
    if (!(this.#socket instanceof TLSSocket) || !this.#socket.authorized) return undefined
    this.#certificate ??= this.#socket.getPeerCertificate() || undefined
    return this.#certificate
  }
}
