import { createHash } from 'node:crypto'
import { connect } from 'node:http2'
import { expect } from 'vitest'
import { errorMapping, memberServices } from '../../../src/api/grpc/index.js'
import { MemoryBudget } from '../../../src/base/budgets/memory-budget.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { Http2Host } from '../../../src/net/rpc/http2-host.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { openSimulatedMember } from '../../sim/simulated-member.js'
import { unbound } from '../../support/bound-store.js'
import { backgroundErrorLogger } from '../../support/listening-logger.js'
import { testLimits } from '../../support/member-store.js'
import { turnOnAuth } from '../../support/users.js'
import { PlainPasswords } from '../grpc/fuzz/fuzzed-member.js'
import { Links } from './links.js'

export const mebibyte = 1024 * 1024

class LinkedHost extends Http2Host {
  override serve(socket) {
    super.serve(socket)
  }
}

export function framed(message: Buffer): Buffer {
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(message.length, 1)
  return Buffer.concat([prefix, message])
}

export const digestOf = (message: Buffer) => createHash('md5').update(framed(message)).digest('hex')

/** A member with its real gRPC stack, which Node's HTTP/2 client reaches over simulated links. */
export async function linkedMember(availableBytes: number, sharesUser = false) {
  const clock = new SimulatedClock()
  const links = new Links(clock)
  const errors: unknown[] = []
  const resets: string[] = []
  const budget = new MemoryBudget(clock, availableBytes, (_, reason) => resets.push(reason))
  const store = await openSimulatedMember(clock, {
    budget,
    limits: testLimits,
    passwords: new PlainPasswords(),
    logger: backgroundErrorLogger((_, error) => errors.push(error)),
  })
  const versions = { api: '3.7.1', storage: '3.7.0' }
  const host = new LinkedHost({
    ...memberServices({ store: unbound(store), versions, clock, budget, electionTimeoutMs: 1000 }),
    errorToStatus: errorMapping(silentLogger),
    responseMemory: budget.responses,
    maxReceiveBytes: 2 * mebibyte,
    maxConcurrentStreams: 1000,
    wideWindowBytes: budget.requests.capacity,
    clock,
    onInternalError: (error) => errors.push(error),
  })
  const credentials: { token?: string } = {}
  if (sharesUser) {
    await clock.complete(turnOnAuth(store))
    const login = store.auth.authenticate({ name: 'root', password: 'secret' })
    credentials.token = (await clock.complete(login)).token
  }

  function client(bytesPerSecond = 200 * mebibyte, initialWindowSize = 64 * mebibyte) {
    const { near, far, cut } = links.connect(bytesPerSecond)
    host.serve(far)
    const options = { settings: { initialWindowSize }, maxSessionMemory: 4000 }
    const session = connect('http://127.0.0.1', { ...options, createConnection: () => near })
    session.on('error', () => {}).setLocalWindowSize(64 * mebibyte)
    const open = ({ path }, body: Buffer) => {
      const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
      const stream = session.request({ ...headers, ...credentials }).on('error', () => {})
      stream.write(body)
      return stream
    }
    /** Resolves to the status, or `reset`, and a digest of the response. */
    const call = (method, body: Buffer) =>
      new Promise<{ status: string; digest: string }>((resolve) => {
        const hash = createHash('md5')
        let status = 'reset'
        const note = (fields) => {
          status = fields['grpc-message'] || (fields['grpc-status'] ?? status)
        }
        const stream = open(method, body).end().on('response', note).on('trailers', note)
        stream.on('data', (bytes) => hash.update(bytes))
        stream.on('close', () => resolve({ status, digest: hash.digest('hex') }))
      })
    return { session, open, call, cut, disconnect: () => far.destroy() }
  }

  return {
    store,
    budget,
    links,
    resets,
    client,
    put: (key: string, size: number) =>
      clock.complete(store.put({ key: Buffer.from(key), value: Buffer.alloc(size, key) })),
    async [Symbol.asyncDispose]() {
      links.close()
      await links.pass(500)
      const left = { used: budget.used, waiting: budget.waitingCount, errors }
      await host.destroy()
      await clock.complete(store.close())
      expect(left).toEqual({ used: 0, waiting: 0, errors: [] })
    },
  }
}
