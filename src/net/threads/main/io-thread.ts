import type { Socket } from 'node:net'
import { Worker } from 'node:worker_threads'
import { invariant, type MetastoreError } from '../../../base/errors/errors.js'
import type { Logger } from '../../../base/logging/logger.js'
import { reportIdle } from '../../../base/network/idle-sockets.js'
import type { ErrorToStatus } from '../../rpc/call-context.js'
import type { ListenerTls } from '../../rpc/connections.js'
import type { CallStarter } from '../../rpc/host.js'
import type { Http2Settings } from '../../rpc/http2-server.js'
import type { ServedMethod } from '../../rpc/method.js'
import type { RequestLimits } from '../../rpc/requests/request-limits.js'
import type { LoadedCredentials } from '../../tls/index.js'
import { Channel, type RecordListener, records } from '../channel.js'
import type {
  ListenerData,
  MainFunctions,
  MethodData,
  Protocols,
  Rejection,
  ThreadData,
  ThreadFunctions,
} from '../protocol.js'
import { Remote } from '../remote.js'
import { SocketSender } from '../socket-transfer.js'
import { ThreadBodies } from './thread-bodies.js'
import { ThreadCalls } from './thread-calls.js'
import { ThreadSenders } from './thread-senders.js'

export interface IoThreadOptions
  extends Pick<MainFunctions, 'onWrongProtocol' | 'onInternalError'> {
  /** The path of the script that creates a `ThreadServer`. */
  readonly script: string
  readonly calls: CallStarter
  readonly errorToStatus: ErrorToStatus
  readonly http2: Http2Settings
  /** Plain data and main-thread functions for the script's web handler. */
  readonly webSettings?: unknown
  readonly webFunctions?: object
  readonly logger: Logger
}

export interface ThreadListener extends Protocols {
  readonly id: number
  readonly tls: ListenerTls | undefined
}

/** The defaults are sized for a whole application, and newer ones grow with the machine's memory. */
const resourceLimits = { maxYoungGenerationSizeMb: 24, codeRangeSizeMb: 64 }

/** The main thread's side of one I/O thread. */
export class IoThread {
  /** Resolves with the cause, once the thread's connections are closed and its calls are cancelled. */
  readonly exited: Promise<unknown>
  readonly #options: IoThreadOptions
  readonly #methods: readonly ServedMethod[]
  readonly #worker: Worker
  readonly #remote: Remote<ThreadFunctions>
  readonly #socketSender = new SocketSender()
  readonly #senders = new ThreadSenders()
  readonly #calls: ThreadCalls
  readonly #bodies: ThreadBodies
  /** The listeners that the thread knows, with the credentials that it has. */
  readonly #listeners = new Map<number, [ThreadListener, LoadedCredentials | undefined]>()
  readonly #sockets = new Map<number, Socket>()
  #lastSocketId = 0
  #failure: unknown
  #isServing = false

  constructor(options: IoThreadOptions) {
    this.#options = options
    this.#methods = [...options.calls.methods()]
    const backlog = new Int32Array(new SharedArrayBuffer(4))
    const workerData: ThreadData<unknown> = {
      http2: options.http2,
      methods: this.#methods.map(methodData),
      web: options.webSettings,
      rendezvous: this.#socketSender.rendezvous,
      backlog,
    }
    this.#worker = new Worker(options.script, { workerData, execArgv: [], resourceLimits })
    const channel = new Channel(this.#worker, {
      onRecord: this.#onRecord,
      afterRead: (bytes) => {
        Atomics.sub(backlog, 0, bytes)
        Atomics.notify(backlog, 0)
      },
    })
    this.#remote = new Remote(channel, { ...options.webFunctions, ...this.#functions() })
    this.#calls = new ThreadCalls(channel, options.calls, options.onInternalError)
    this.#bodies = new ThreadBodies(channel)
    this.#worker.on('error', (error) => this.stop(error))
    this.exited = new Promise((resolve) => {
      this.#worker.once('exit', (code) => {
        channel.close()
        this.#release()
        resolve(this.#failure ?? new Error(`the thread exited with code ${code}`))
      })
    })
  }

  get isServing(): boolean {
    return this.#isServing
  }

  get connectionCount(): number {
    return this.#sockets.size
  }

  /** Resolves once the thread has shown that it can receive sockets. */
  async start(): Promise<void> {
    this.#socketSender.listen((error) => this.stop(error))
    const failure = this.exited.then((cause) => Promise.reject(cause))
    if (!(await Promise.race([this.#remote.ask('probe'), failure]))) {
      throw new Error('the thread cannot receive sockets')
    }
    this.#worker.unref()
    this.#isServing = true
  }

  /** Moves the connection to the thread. Afterwards, closing either it or `socket` closes both. */
  accept(socket: Socket, listener: ThreadListener): void {
    this.#share(listener)
    const id = ++this.#lastSocketId
    this.#socketSender.send(socket)
    this.#remote.tell('accept', id, listener.id)
    this.#sockets.set(id, socket)
    socket.once('close', () => {
      if (this.#sockets.delete(id)) this.#remote.tell('destroy', id)
    })
  }

  /** Passes on changed TLS files, which also apply to open connections. */
  reloadCredentials(): void {
    for (const [listener] of this.#listeners.values()) this.#share(listener)
  }

  #share(listener: ThreadListener): void {
    const credentials = listener.tls?.credentials.current
    const known = this.#listeners.get(listener.id)
    if (known === undefined || known[1] !== credentials) {
      this.#remote.tell('setListener', listener.id, listenerData(listener), credentials)
      this.#listeners.set(listener.id, [listener, credentials])
    }
  }

  drain(): void {
    this.#calls.isDraining = true
    this.#remote.tell('drain')
  }

  /** Terminates the thread, which closes its connections. Idempotent. */
  stop(cause?: unknown): void {
    this.#failure ??= cause
    this.#isServing = false
    void this.#worker.terminate()
  }

  readonly #onRecord: RecordListener = (kind, id, a, b, bytes) => {
    const senders = this.#senders
    try {
      if (kind === records.sender) senders.onRecord(id, a, bytes)
      else if (kind === records.open) this.#calls.open(id, this.#method(a), senders.current, b)
      else if (kind === records.control) this.#remote.onRecord(id, bytes)
      else if (kind < records.openBody) this.#calls.onRecord(kind, id, a, b, bytes)
      else if (kind === records.openBody) this.#bodies.open(id, this.#limits(a), senders.current)
      else this.#bodies.onRecord(kind, id, a, b)
    } catch (error) {
      this.#options.onInternalError(error)
    }
  }

  #functions(): MainFunctions {
    const { onWrongProtocol, onInternalError, errorToStatus, logger } = this.#options
    const senders = this.#senders
    const rejectionOf = (error: MetastoreError | undefined): Rejection | undefined =>
      error && { code: error.code, message: error.message, status: errorToStatus(error) }
    return {
      connectionClosed: (id) => {
        this.#sockets.get(id)?.destroy()
        this.#sockets.delete(id)
      },
      connectionIdle: (id, isIdle) => {
        const socket = this.#sockets.get(id)
        if (socket !== undefined) reportIdle(socket, isIdle)
      },
      addPeer: (id, peer) => senders.addPeer(id, peer),
      removePeer: (id) => senders.removePeer(id),
      identify: (method) => ({
        client: this.#limits(method).clientOf(senders.current),
        rejection: rejectionOf(this.#limits(method).rejection(senders.current)),
      }),
      finalRejection: (method) =>
        this.#limits(method).finalRejection(senders.current).then(rejectionOf),
      onCertificate: (id, certificate) =>
        this.#listeners.get(id)?.[0].tls?.onCertificate?.(certificate),
      warnOfTls: (id, message, fields) =>
        this.#listeners.get(id)?.[0].tls?.warnings.warn(message, fields),
      onWrongProtocol,
      onInternalError,
      logError: (message, fields) => logger.error(message, fields),
    }
  }

  #method(index: number): ServedMethod {
    const method = this.#methods[index]
    invariant(method !== undefined, 'both threads list the same methods')
    return method
  }

  #limits(index: number): RequestLimits {
    const { limits } = this.#method(index).method
    invariant(limits !== undefined, 'both threads limit the same methods')
    return limits
  }

  #release(): void {
    this.#isServing = false
    this.#socketSender.close()
    for (const socket of this.#sockets.values()) socket.destroy()
    this.#sockets.clear()
    this.#calls.cancelAll()
    this.#bodies.closeAll()
  }
}

function methodData({ method: { path, kind, limits } }: ServedMethod): MethodData {
  return {
    path,
    kind,
    limits: limits && {
      anonymousBytes: limits.anonymousBytes,
      maxElements: limits.maxElements,
      tooManyElements: limits.tooManyElements().code,
    },
  }
}

function listenerData({ grpc, web, tls }: ThreadListener): ListenerData {
  if (tls === undefined) return { grpc, web, tls }
  const {
    credentials: _credentials,
    warnings: _warnings,
    onCertificate: _report,
    ...settings
  } = tls
  return { grpc, web, tls: settings }
}
