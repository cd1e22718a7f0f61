import type { Socket } from 'node:net'
import { invariant } from '../../../base/errors/errors.js'
import { onIdleReport } from '../../../base/network/idle-sockets.js'
import { systemClock } from '../../../base/time/clock.js'
import type { CallSink } from '../../rpc/call-transport.js'
import { Connections, type WebHandler } from '../../rpc/connections.js'
import { Http2Server } from '../../rpc/http2-server.js'
import type { LoadedCredentials } from '../../tls/index.js'
import { Channel, type Port, type RecordListener, records } from '../channel.js'
import type { ListenerData, MainFunctions, ThreadData, ThreadFunctions } from '../protocol.js'
import { Remote } from '../remote.js'
import { SocketReceiver } from '../socket-transfer.js'
import { ForwardedCalls } from './forwarded-calls.js'
import { ForwardedLimits } from './forwarded-limits.js'
import { Senders } from './senders.js'

/** Creates the handler for non-gRPC requests. `main` also has the pool's `webFunctions`. */
export type WebFactory<WebFunctions> = (
  calls: CallSink,
  main: Remote<MainFunctions & WebFunctions>,
) => WebHandler

interface Listener {
  readonly credentials: { current: LoadedCredentials } | undefined
  accept(socket: Socket): void
  drain(): void
}

/**
 * With more unread, the thread stops reading its sockets, as a busy main thread would. This also
 * bounds what the main thread reads in one event loop turn.
 */
const maxBacklogBytes = 256 * 1024

const noCalls: CallSink = { add: () => undefined, methods: () => [] }

/** Serves the connections that the main thread passes to this I/O thread. */
export class ThreadServer<WebFunctions> {
  readonly #data: ThreadData<unknown>
  readonly #main: Remote<MainFunctions>
  readonly #limits: ForwardedLimits
  readonly #calls: ForwardedCalls
  readonly #web: WebHandler
  readonly #receiver = new SocketReceiver()
  readonly #listeners = new Map<number, Listener>()
  /** A socket is undefined until it has arrived. */
  readonly #sockets = new Map<number, Socket | undefined>()
  #isDraining = false

  constructor(port: Port, data: ThreadData<unknown>, createWeb: WebFactory<WebFunctions>) {
    const channel = new Channel(port, {
      onRecord: this.#onRecord,
      beforeFlush: () => this.#calls.report(),
      beforeSend: (bytes) => addToBacklog(data.backlog, bytes),
    })
    const main = new Remote<MainFunctions & WebFunctions>(channel, this.#functions())
    this.#data = data
    this.#main = main as Remote<MainFunctions>
    const senders = new Senders(channel, this.#main)
    this.#limits = new ForwardedLimits(channel, this.#main, senders)
    this.#calls = new ForwardedCalls(channel, senders, this.#limits, data.methods)
    this.#web = createWeb(this.#calls, main)
  }

  readonly #onRecord: RecordListener = (kind, id, a, b, bytes) => {
    try {
      if (kind === records.control) this.#main.onRecord(id, bytes)
      else if (kind < records.admitted) this.#calls.onRecord(kind, id, a, b, bytes)
      else this.#limits.onRecord(kind, id, bytes)
    } catch (error) {
      this.#onInternalError(error)
    }
  }

  readonly #onInternalError = (error: unknown): void => this.#main.tell('onInternalError', error)

  #functions(): ThreadFunctions {
    return {
      probe: async () => {
        await this.#receiver.connect(this.#data.rendezvous)
        return (await this.#receiver.next())?.destroy() !== undefined
      },
      setListener: (id, data, current) => {
        const credentials = this.#listeners.get(id)?.credentials
        if (credentials && current) credentials.current = current
        else this.#listeners.set(id, this.#createListener(id, data, current && { current }))
      },
      accept: (id, listener) => void this.#accept(id, listener),
      destroy: (id) => {
        this.#sockets.get(id)?.destroy()
        this.#sockets.delete(id)
      },
      drain: () => {
        this.#isDraining = true
        for (const listener of this.#listeners.values()) listener.drain()
        this.#web.drain()
      },
    }
  }

  async #accept(id: number, listenerId: number): Promise<void> {
    const onClose = () => {
      if (this.#sockets.delete(id)) this.#main.tell('connectionClosed', id)
    }
    this.#sockets.set(id, undefined)
    const socket = await this.#receiver.next()
    if (socket === undefined || this.#isDraining || !this.#sockets.has(id)) {
      socket?.destroy()
      onClose()
      return
    }
    this.#sockets.set(id, socket.on('error', () => {}).once('close', onClose))
    onIdleReport(socket, (isIdle) => this.#main.tell('connectionIdle', id, isIdle))
    try {
      const listener = this.#listeners.get(listenerId)
      invariant(listener !== undefined, 'a listener is set before its first connection')
      listener.accept(socket)
    } catch (error) {
      socket.destroy()
      this.#onInternalError(error)
    }
  }

  #createListener(id: number, data: ListenerData, credentials: Listener['credentials']): Listener {
    const onInternalError = this.#onInternalError
    const web = data.web ? this.#web : undefined
    const http2 = new Http2Server(
      {
        ...this.#data.http2,
        clock: systemClock,
        onInternalError,
        onWrongProtocol: (client, reason) => this.#main.tell('onWrongProtocol', client, reason),
      },
      data.grpc ? this.#calls : noCalls,
      web,
    )
    const serveHttp2 = (socket: Socket) => http2.serve(socket)
    const connections = new Connections({ serveHttp2, web, onInternalError })
    invariant(!data.tls === !credentials, 'a TLS listener has credentials')
    const accept = connections.acceptor(
      data.tls &&
        credentials && {
          ...data.tls,
          credentials,
          onCertificate: (certificate) => this.#main.tell('onCertificate', id, certificate),
          warnings: { warn: (text, fields) => this.#main.tell('warnOfTls', id, text, fields) },
        },
    )
    const drain = () => {
      connections.stopAccepting()
      http2.drain()
    }
    return { credentials, accept, drain }
  }
}

/** Blocks while the main thread is too far behind. That thread never waits for this one. */
function addToBacklog(backlog: Int32Array, bytes: number): void {
  for (;;) {
    const unreadBytes = Atomics.load(backlog, 0)
    if (unreadBytes <= maxBacklogBytes) break
    Atomics.wait(backlog, 0, unreadBytes)
  }
  Atomics.add(backlog, 0, bytes)
}
