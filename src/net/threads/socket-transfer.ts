/**
 * Moves sockets between threads. Node's `postMessage` transfers only TCP sockets, and only since
 * 26.6, but clients also connect over Unix sockets. Two threads cannot share a descriptor, because
 * each would close it. So it travels over a Unix socket, as it would to a child process, and arrives
 * as a duplicate. That takes undocumented handles, which only this file touches.
 */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, Socket, type SocketConstructorOpts } from 'node:net'

/** How a thread reaches the main thread. Any local process can see the path, but not the secret. */
export interface Rendezvous {
  readonly path: string
  readonly secret: string
}

interface Handle {
  readonly fd: number
  pendingHandle?: Handle | null
  open(fd: number): number
  readStop(): void
  close(): void
  writeUtf8String(request: unknown, text: string, handle?: Handle): number
}

/** Node's `PipeConstants.IPC`: the type of pipe that can carry handles. */
const ipcType = 2

/**
 * Node accepts only ordinary pipes, so an IPC pipe takes over the descriptor. The accepted socket
 * must then never be closed or collected, which would close that number a second time.
 */
const supersededSockets: Socket[] = []

/** The main thread's side. */
export class SocketSender {
  /** An abstract address needs no writable directory, but exists only on Linux. */
  readonly rendezvous: Rendezvous = { path: `\0metastore-${randomText()}`, secret: randomText() }
  readonly #server = createServer().unref()
  readonly #strangers = new Set<Socket>()
  /** The first one is being written. */
  readonly #queue: Handle[] = []
  #pipe: Socket | undefined

  /**
   * Listens until the thread connects, and sends it one socket to check. Call it before the thread
   * starts. After `onError`, no more sockets can be sent.
   */
  listen(onError: (error: unknown) => void): void {
    this.#server.on('error', onError).on('connection', (socket) => {
      this.#strangers.add(socket.unref().on('error', () => {}))
      socket.once('data', (bytes) => {
        try {
          if (bytes.toString() === this.rendezvous.secret) this.#adopt(socket).on('error', onError)
          else socket.destroy()
        } catch (error) {
          onError(error)
        }
      })
    })
    this.#server.listen({ path: this.rendezvous.path, exclusive: true })
  }

  /** Takes the connection out of `socket`, which must not have been read from, and leaves it open. */
  send(socket: Socket): void {
    const handle = handleOf(socket)
    Reflect.set(socket, '_handle', null)
    if (this.#queue.push(handle) === 1) this.#writeNext()
  }

  /** Also closes the connections that the thread has not received. Idempotent. */
  close(): void {
    this.#stopListening()
    this.#pipe?.destroy()
    for (const handle of this.#queue.splice(0)) handle.close()
  }

  #adopt(accepted: Socket): Socket {
    const original = handleOf(accepted.pause())
    original.readStop()
    const handle = ipcHandleLike(original)
    if (handle.open(original.fd) !== 0) throw unsupported()
    supersededSockets.push(accepted)
    this.#strangers.delete(accepted)
    this.#stopListening()
    const write = handle.writeUtf8String
    handle.writeUtf8String = (request, text) =>
      write.call(handle, request, text, this.#queue[0] ?? original)
    this.#pipe = socketWith(handle).unref()
    this.#pipe.write('.')
    return this.#pipe
  }

  /** One at a time, because Node would merge queued writes. */
  #writeNext(): void {
    this.#pipe?.write('.', () => {
      this.#queue.shift()?.close()
      if (this.#queue.length > 0) this.#writeNext()
    })
  }

  #stopListening(): void {
    this.#server.close()
    for (const socket of this.#strangers) socket.destroy()
    this.#strangers.clear()
  }
}

/** An I/O thread's side. */
export class SocketReceiver {
  readonly #arrived: (Socket | undefined)[] = []
  readonly #waiting: ((socket: Socket | undefined) => void)[] = []

  async connect({ path, secret }: Rendezvous): Promise<void> {
    // The handle class can be reached only through an instance.
    const sample = connect({ path })
    await once(sample, 'connect')
    const handle = ipcHandleLike(handleOf(sample))
    sample.destroy()
    const pipe = socketWith(handle).connect({ path })
    await once(pipe, 'connect')
    pipe.write(secret)
    // The kernel ends a read at each message that carries a descriptor.
    pipe.resume().on('data', () => {
      const socket = handle.pendingHandle ? socketWith(handle.pendingHandle) : undefined
      handle.pendingHandle = null
      const take = this.#waiting.shift()
      if (take === undefined) this.#arrived.push(socket)
      else take(socket)
    })
  }

  /** Resolves to the next socket, paused, or to undefined if there was no descriptor left for it. */
  async next(): Promise<Socket | undefined> {
    if (this.#arrived.length > 0) return this.#arrived.shift()
    return new Promise((resolve) => this.#waiting.push(resolve))
  }
}

function handleOf(socket: Socket): Handle {
  const handle: Handle | undefined = Reflect.get(socket, '_handle')
  if (typeof handle?.fd !== 'number') throw unsupported()
  return handle
}

function ipcHandleLike(pipe: Handle): Handle {
  return Reflect.construct(pipe.constructor, [ipcType])
}

function socketWith(handle: Handle): Socket {
  const options = { handle, pauseOnCreate: true } as unknown as SocketConstructorOpts
  return new Socket(options)
}

function unsupported(): Error {
  return new Error('this runtime cannot pass sockets between threads')
}

function randomText(): string {
  return randomBytes(16).toString('hex')
}
