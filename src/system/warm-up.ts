import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { silentLogger } from '../base/logging/logger.js'
import { setImmediate } from '../base/time/timers.js'
import { resolveConfiguration } from '../member/configuration/index.js'
import type { MemberNetwork } from '../member/environment.js'
import { Member } from '../member/member.js'
import { statusCodes } from '../net/rpc/call-context.js'
import { ClientConnection } from '../net/rpc/client-connection.js'
import { KvService } from '../wire/generated/services.js'
import {
  CompactionRequest,
  Compare,
  putOp,
  RangeRequest,
  TxnRequest,
  TxnResponse,
} from '../wire/index.js'
import { listenForClients } from './client-host.js'
import { system } from './index.js'

const key = Buffer.from('warm-up')

/**
 * Makes V8 compile the request path, which costs the first request ten times the CPU time of a later
 * one. The requests go to a temporary member that has no files, listeners, log output or tracing.
 * Call it after the real member has opened its peers, which sizes the process's descriptor budget.
 */
export async function warmUp(): Promise<void> {
  // Other runtimes imitate HTTP/2 over a custom stream only in part.
  if (process.versions.bun !== undefined || process.versions.deno !== undefined) return
  const [clientSocket, serverSocket] = MemorySocket.pair()
  const network: MemberNetwork = {
    ...system.network,
    async listenForClients(options) {
      const listener = await listenForClients(options, async () => undefined)
      listener.accept(serverSocket)
      return listener
    },
  }
  const member = await Member.start(
    {
      ...resolveConfiguration(new Map([['engine', { origin: 'engine', text: 'memory' }]])),
      dataDirectory: undefined,
      listenClientUrls: [],
      listenPeerUrls: undefined,
      ioThreads: 0,
    },
    { ...system, network, logger: silentLogger, onFatal: () => {} },
  )
  try {
    await sendRequests(clientSocket)
  } finally {
    await member.kill()
  }
}

async function sendRequests(socket: Socket): Promise<void> {
  const connection = new ClientConnection({
    host: 'localhost',
    port: 80,
    socket,
    clock: system.clock,
    pingIntervalMs: 1000,
    maxReceiveBytes: 1024,
    onLost: () => {},
  })
  try {
    const txn = TxnRequest.create({
      compare: [Compare.create({ key, version: 0 })],
      success: [putOp({ key, value: key })],
    })
    const created = await call(connection, KvService.txn.path, TxnRequest.encode(txn))
    await call(connection, KvService.range.path, RangeRequest.encode(RangeRequest.create({ key })))
    const revision = TxnResponse.decode(created).header?.revision ?? 0
    const compaction = CompactionRequest.create({ revision })
    await call(connection, KvService.compact.path, CompactionRequest.encode(compaction))
  } finally {
    connection.destroy()
  }
}

function call(connection: ClientConnection, path: string, request: Buffer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    let response: Buffer | undefined
    const started = connection.call(
      path,
      { 'grpc-timeout': '5S' },
      {
        onMessage: (bytes) => {
          response = bytes
        },
        onDrain: () => {},
        onEnd: ({ code, message }) => {
          if (code === statusCodes.ok && response !== undefined) resolve(response)
          else reject(new Error(`${path}: ${message}`))
        },
      },
    )
    if (started === undefined) reject(new Error(`${path}: the connection was lost`))
    started?.send(request)
    started?.halfClose()
  })
}

/** One end of a connection within the process, with the parts of a socket that a host uses. */
class MemorySocket extends Duplex {
  readonly remoteAddress = '127.0.0.1'
  #other: MemorySocket | undefined

  static pair(): [Socket, Socket] {
    const left = new MemorySocket()
    const right = new MemorySocket()
    left.#other = right
    right.#other = left
    return [left as unknown as Socket, right as unknown as Socket]
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    // Writers reuse their buffers, and do not expect a reply within the call.
    const copy = Buffer.from(chunk)
    setImmediate(() => this.#other?.push(copy))
    done()
  }

  setTimeout(): this {
    return this
  }

  unref(): this {
    return this
  }
}
