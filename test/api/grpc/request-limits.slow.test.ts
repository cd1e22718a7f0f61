import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { type Ending, FrameCaller, flagged } from '../../net/rpc/frame-caller.js'
import { data } from '../../support/frames.js'
import { turnOnAuth } from '../../support/users.js'
import { type HttpMember, serveHttp } from '../http/http-member.js'

let server: HttpMember
let token: string

beforeAll(async () => {
  server = await serveHttp()
  const { store } = server.member
  await turnOnAuth(store)
  token = (await store.auth.authenticate({ name: 'root', password: 'secret' })).token
})

afterAll(() => server[Symbol.asyncDispose]())

const noUser = 'etcdserver: user name is empty'
const tooManyOperations = 'etcdserver: too many operations in txn request'

describe('over HTTP', () => {
  async function messageOf(path: string, body: string, authorization?: string): Promise<unknown> {
    const { text } = await server.post(`/v3/${path}`, body, authorization ? { authorization } : {})
    return JSON.parse(text).message
  }

  // Malformed at the end, so any other error shows that parsing stopped early.
  const hugeTxn = `{"success":[${'{},'.repeat(40_000)}]}`

  test('a large body is not parsed without valid credentials', async () => {
    expect(await messageOf('kv/txn', hugeTxn)).toBe(noUser)
    expect(await messageOf('kv/txn', hugeTxn, 'forged')).toBe('etcdserver: invalid auth token')
    const fromTheFuture = 'forged.999999'
    expect(await messageOf('kv/txn', hugeTxn, fromTheFuture)).toBe('etcdserver: invalid auth token')
    expect(await messageOf('auth/authenticate', hugeTxn)).toMatch(/authentication failed/)
  })

  test('parsing stops at the element limit', async () => {
    expect(await messageOf('kv/txn', hugeTxn, token)).toBe(tooManyOperations)
  })

  test('a user may send a large body', async () => {
    const body = { key: 'YQ==', value: 'A'.repeat(1_000_000) }
    expect((await server.post('/v3/kv/put', body, { authorization: token })).status).toBe(200)
  })

  test('a stream keeps every digit of a lease ID', async () => {
    const headers = { authorization: token }
    await server.post('/v3/lease/grant', '{"ID":9007199254740993,"TTL":600}', headers)
    const { text } = await server.post('/v3/lease/keepalive', '{"ID":9007199254740993}', headers)
    expect(JSON.parse(text).result).toMatchObject({ ID: '9007199254740993', TTL: '600' })
  })
})

describe('over gRPC', () => {
  async function call(
    method: string,
    body: Buffer,
    metadata: Record<string, string> = {},
  ): Promise<Ending> {
    const caller = await FrameCaller.connect(server.port)
    onTestFinished(() => caller.client.close())
    const id = caller.begin(`/etcdserverpb.${method}`, metadata)
    for (let at = 0; at < body.length; at += 16_000) {
      caller.client.send(data(id, body.subarray(at, at + 16_000)))
    }
    return caller.ending(id)
  }

  /** Empty operations, then a byte that is not a valid field. */
  const txnOf = (count: number) => Buffer.from(`${'1200'.repeat(count)}00`, 'hex')
  const gzip = { 'grpc-encoding': 'gzip' }

  test.each([3000, 20_000])('%i operations are not decoded without a user', async (count) => {
    expect(await call('KV/Txn', flagged(0, txnOf(count)))).toMatchObject({ message: noUser })
  })

  test('the limit applies to the decompressed size', async () => {
    const body = flagged(1, gzipSync(txnOf(500_000)))
    expect(await call('KV/Txn', body, gzip)).toMatchObject({ message: noUser })
  })

  test('decoding stops at the element limit', async () => {
    const body = flagged(1, gzipSync(txnOf(500_000)))
    const ending = await call('KV/Txn', body, { ...gzip, token })
    expect(ending).toMatchObject({ code: 3, message: tooManyOperations })
  })

  test('decoding of a stream message stops at the element limit', async () => {
    // A create request with 100,000 packed filters.
    const head = Buffer.from('0aa48d062aa08d06', 'hex')
    const body = flagged(1, gzipSync(Buffer.concat([head, Buffer.alloc(100_000)])))
    const ending = await call('Watch/Watch', body, { ...gzip, token })
    expect(ending).toMatchObject({ code: 3, message: 'etcdserver: request is too large' })
  })
})
