import type { ClientId } from '../../base/budgets/fair-queue.js'
import type { ErrorCode } from '../../base/errors/error-catalogue.js'
import type { LogFields } from '../../base/logging/logger.js'
import type { ClientCertificate } from '../../domain/problems/client-certificates.js'
import type { CallStatus, Peer } from '../rpc/call-context.js'
import type { ListenerTls } from '../rpc/connections.js'
import type { Http2Settings } from '../rpc/http2-server.js'
import type { CallKind } from '../rpc/method.js'
import type { LoadedCredentials } from '../tls/index.js'
import type { Rendezvous } from './socket-transfer.js'

/** What an I/O thread starts with. */
export interface ThreadData<WebSettings> {
  readonly http2: Http2Settings
  /** Records name a method by its index here. */
  readonly methods: readonly MethodData[]
  readonly web: WebSettings
  readonly rendezvous: Rendezvous
  /** Shared memory with one counter: the bytes that the main thread has yet to read. */
  readonly backlog: Int32Array
}

export interface MethodData {
  readonly path: string
  readonly kind: CallKind
  readonly limits: LimitsData | undefined
}

export interface LimitsData {
  readonly anonymousBytes: number
  readonly maxElements: number
  readonly tooManyElements: ErrorCode
}

/** What the listeners of one host serve. */
export interface Protocols {
  readonly grpc: boolean
  readonly web: boolean
}

export interface ListenerData extends Protocols {
  readonly tls: Omit<ListenerTls, 'credentials' | 'warnings' | 'onCertificate'> | undefined
}

export interface Rejection {
  readonly code: ErrorCode
  readonly message: string
  readonly status: CallStatus
}

/** The results of `RequestLimits.clientOf` and `rejection`. */
export interface SenderIdentity {
  readonly client: ClientId | undefined
  readonly rejection: Rejection | undefined
}

/** The functions that an I/O thread calls on the main thread. */
export interface MainFunctions {
  connectionClosed(id: number): void
  connectionIdle(id: number, isIdle: boolean): void
  addPeer(id: number, peer: Peer): void
  removePeer(id: number): void
  /** These two concern the sender of the preceding `sender` record. */
  identify(method: number): SenderIdentity
  finalRejection(method: number): Promise<Rejection | undefined>
  warnOfTls(listener: number, message: string, fields: LogFields): void
  onCertificate(listener: number, certificate: ClientCertificate): void
  onWrongProtocol(client: string, reason: string): void
  onInternalError(error: unknown): void
  logError(message: string, fields: LogFields | undefined): void
}

/** The functions that the main thread calls on an I/O thread. */
export interface ThreadFunctions {
  /** Takes the next socket and closes it. Resolves to whether there was one. */
  probe(): Promise<boolean>
  /** Adds a listener, or replaces its credentials. */
  setListener(id: number, listener: ListenerData, credentials: LoadedCredentials | undefined): void
  /** Serves the next socket. */
  accept(id: number, listener: number): void
  destroy(id: number): void
  drain(): void
}
