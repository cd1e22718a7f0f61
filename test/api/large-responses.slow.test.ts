import { connect } from 'node:http2'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  type KeyValue,
  RangeRequest,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from '../../src/wire/index.js'
import { hostKinds } from '../support/hosts.js'
import { bytes, putOp, rangeOp } from '../support/requests.js'
import { type HttpMember, serveHttp } from './http/http-member.js'

const value = Buffer.alloc(1_000_000, 'value')
const keys = Array.from({ length: 12 }, (_, at) => `k${at + 10}`)
const span = { key: bytes('k'), rangeEnd: bytes('l') }
const all = RequestOp.create({ requestRange: RangeRequest.create(span) })
/** Above a batch of rows, and below every response here. */
const maxBufferBytes = 8_000_000

async function filled(...flags: readonly string[]): Promise<HttpMember> {
  const served = await serveHttp(...flags)
  for (const key of keys) await served.member.store.put({ key: bytes(key), value })
  return served
}

/** Fails if `read` makes this process hold a whole response in one buffer. */
async function withoutJoining<Result>(read: () => Promise<Result>): Promise<Result> {
  const methods = ['concat', 'allocUnsafe', 'allocUnsafeSlow'] as const
  const spies = methods.map((method) => vi.spyOn(Buffer, method))
  try {
    const result = await read()
    const sizes = spies.flatMap(({ mock }) => mock.results.map((each) => each.value.length))
    expect(sizes.filter((size) => size > maxBufferBytes)).toEqual([])
    return result
  } finally {
    for (const spy of spies) spy.mockRestore()
  }
}

/** Returns the response message. A gRPC client would join it in this process while it arrives. */
async function call({ url }: HttpMember, method: string, request: Buffer): Promise<Buffer> {
  const session = connect(url)
  onTestFinished(() => session.destroy())
  const path = `/etcdserverpb.KV/${method}`
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
  const stream = session.request({ ...headers, te: 'trailers' })
  const onTrailers = vi.fn()
  stream.on('trailers', (trailers) => onTrailers(trailers['grpc-status']))
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(request.length, 1)
  stream.end(Buffer.concat([prefix, request]))
  const framed = Buffer.concat(await withoutJoining(() => stream.toArray()))
  expect(onTrailers).toHaveBeenCalledWith('0')
  expect(framed.readUInt32BE(1)).toBe(framed.length - prefix.length)
  return framed.subarray(prefix.length)
}

const intactKeys = (keyValues: readonly KeyValue[]): string[] =>
  keyValues.filter((each) => each.value.equals(value)).map(({ key }) => key.toString())

describe('a large response is not joined into one buffer', () => {
  test('over gRPC', async () => {
    await using served = await filled('--grpc-server', 'own')
    for (const success of [keys.map((key) => rangeOp(key)), [all], [putOp('a', ''), all]]) {
      const request = TxnRequest.encode(TxnRequest.create({ success }))
      const { responses } = TxnResponse.decode(await call(served, 'Txn', request))
      expect(intactKeys(responses.flatMap((each) => each.responseRange?.kvs ?? []))).toEqual(keys)
    }
    const request = DeleteRangeRequest.encode({ ...span, prevKv: true })
    const { prevKvs } = DeleteRangeResponse.decode(await call(served, 'DeleteRange', request))
    expect(intactKeys(prevKvs)).toEqual(keys)
  })

  test.each(hostKinds)('as JSON, on the %s host', async (host) => {
    await using served = await filled('--grpc-server', host)
    const range = { key: btoa('k'), range_end: btoa('l'), prev_kv: true }
    const success = [{ request_txn: { success: [{ request_delete_range: range }] } }]
    const { text } = await withoutJoining(() => served.post('/v3/kv/txn', { success }))
    const [{ response_txn: nested }] = JSON.parse(text).responses
    const found: { key: string; value: string }[] =
      nested.responses[0].response_delete_range.prev_kvs
    const intact = found.filter((each) => each.value === value.toString('base64'))
    expect(intact.map(({ key }) => atob(key))).toEqual(keys)
  })
})

test('a write is applied without a response that the member has no memory for', async () => {
  await using served = await filled('--memory-limit-bytes', String(256 * 1024 * 1024))
  const { store } = served.member
  const write = (key: string, reads: number) =>
    store.txn({ success: [putOp(key, 'v'), ...new Array(reads).fill(rangeOp('k10'))] })
  await expect(write('a', 110)).rejects.toMatchObject({ code: 'response-too-large' })
  expect((await store.range({ key: bytes('a') })).count).toBe(1)
  expect((await write('b', 100)).responses).toHaveLength(101)
  await expect.poll(() => store.budget.used, { interval: 1 }).toBe(0)
})
