import type { Socket } from 'node:net'
import { type PeerCertificate, TLSSocket } from 'node:tls'
import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { ResponseMemory } from '../../base/budgets/response-memory.js'
import type { Caller } from '../../base/caller.js'
import { decodeFields, type ErrorFields, encodeFields } from '../../base/errors/error-fields.js'
import type { MetastoreError } from '../../base/errors/errors.js'
import { endpointOf } from '../../base/network/address.js'
import type { RequestTiming } from '../../base/time/request-timing.js'
import { setImmediate } from '../../base/time/timers.js'
import { lacksCertificate } from '../tls/missing-certificate.js'

/** The client side of a call's connection. */
export interface Peer {
  /** For example, `127.0.0.1:41234`. */
  readonly address: string
  /** The client's TLS certificate, if it presented a trusted one. */
  readonly certificate: PeerCertificate | undefined
  /** It connected without the certificate that the listener requires, and so must log in. */
  readonly lacksCertificate?: boolean
}

export type CallEndListener = (status: CallStatus) => void

/** The transport-independent view of a call, for handlers and interceptors. */
export interface CallContext {
  /**
   * Aborts when the client cancels the call or disconnects, when the deadline passes, and when the host closes. The
   * reason is a MetastoreError: `context-canceled`, `deadline-exceeded` or `server-stopped`.
   */
  readonly signal: CancelSignal
  /**
   * Cancels the call from outside its handler: aborts {@link signal} and fails further request
   * reads with `reason`. The status is derived from `reason` unless the handler throws something
   * else. Idempotent.
   */
  abort(reason: MetastoreError): void
  /**
   * Calls `listener` once with the final status, even if the client has disconnected. It must not
   * throw.
   */
  onEnd(listener: CallEndListener): void
  /** Resets the call and frees its unsent responses. The client receives no status. */
  discard(): void
  /** The budget that the call's unsent responses count against, if any. */
  readonly responseMemory?: ResponseMemory | undefined
  /** Whether sending a response takes no memory besides its encoding. */
  readonly sendsWithoutCopy?: boolean
  /** Returns a function that tells whether a request that this one has overtaken is still arriving. */
  watchUploads?(): (() => boolean) | undefined
  /** The call's timeout, measured from its start. Undefined if the client set no deadline. */
  readonly timeoutMs: number | undefined
  /**
   * Returns a metadata value. `key` must be lowercase. Multiple values are joined with `, `, and
   * values of `-bin` keys are base64.
   */
  metadata(key: string): string | undefined
  readonly peer: Peer
  /** The caller's identity, set by an interceptor. Reading it throws if it has not been set. */
  caller: Caller
  /** Set by an interceptor to collect a timing breakdown. */
  timing: RequestTiming | undefined
  /** Message bytes received and sent so far. */
  readonly receivedBytes: number
  readonly sentBytes: number
}

/** A gRPC status code and a human-readable message. */
export interface CallStatus {
  readonly code: number
  readonly message: string
  /** The MetastoreError code, if the message does not identify it. */
  readonly errorCode?: string | undefined
  readonly errorFields?: ErrorFields | undefined
}

const errorCodeTrailer = 'metastore-error-code'
const errorFieldsTrailer = 'metastore-error-fields'

/** The trailers that a status needs besides gRPC's own. */
export function errorTrailers({ errorCode, errorFields }: CallStatus): Record<string, string> {
  const trailers: Record<string, string> = {}
  if (errorCode !== undefined) trailers[errorCodeTrailer] = errorCode
  if (errorFields !== undefined) trailers[errorFieldsTrailer] = encodeFields(errorFields)
  return trailers
}

/** The inverse of {@link errorTrailers}. */
export function readErrorTrailers(
  trailer: (name: string) => string | undefined,
): Pick<CallStatus, 'errorCode' | 'errorFields'> {
  return {
    errorCode: trailer(errorCodeTrailer),
    errorFields: decodeFields(trailer(errorFieldsTrailer)),
  }
}

/** Login metadata of a client that retries after `no leader`, and so need not wait for an election. */
export const failFastHeader = 'metastore-fail-fast'

/** The request that an error belongs to. */
export interface FailedCall {
  /** For example, `/etcdserverpb.KV/Put`. */
  readonly path: string
  /** The abort reason, if the call's signal was aborted. */
  readonly reason: unknown
}

/** Converts a handler's exception into a status. Must not throw. */
export type ErrorToStatus = (thrown: unknown, call?: FailedCall) => CallStatus

/** The status codes used in this module. */
export const statusCodes = {
  ok: 0,
  unknown: 2,
  resourceExhausted: 8,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
} as const

export const okStatus: CallStatus = { code: statusCodes.ok, message: '' }

/** The remote side of a socket. */
export class SocketPeer implements Peer {
  readonly address: string
  /** Whether the connection is encrypted. */
  readonly isSecure: boolean
  readonly lacksCertificate: boolean
  readonly #socket: Socket
  #certificate: PeerCertificate | undefined

  constructor(socket: Socket) {
    const { remoteAddress: host = 'unknown', remotePort: port = 0 } = socket
    this.address = endpointOf({ host, port })
    this.isSecure = socket instanceof TLSSocket
    this.lacksCertificate = lacksCertificate(socket)
    this.#socket = socket
  }

  /** Calls `listener` once the connection has closed, and never synchronously. */
  onClose(listener: () => void): void {
    if (this.#socket.destroyed) setImmediate(listener)
    else this.#socket.once('close', listener)
  }

  /** Cached, because Node decodes the certificate on every read. */
  get certificate(): PeerCertificate | undefined {
    if (this.lacksCertificate) return undefined
    if (!(this.#socket instanceof TLSSocket) || !this.#socket.authorized) return undefined
    this.#certificate ??= this.#socket.getPeerCertificate() || undefined
    return this.#certificate
  }
}
