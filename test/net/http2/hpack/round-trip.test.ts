import { once } from 'node:events'
import { connect, type IncomingHttpHeaders } from 'node:http2'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import * as fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { HpackDecoder } from '../../../../src/net/http2/hpack/decoder.js'
import { HpackEncoder, type OutgoingField } from '../../../../src/net/http2/hpack/encoder.js'
import { type HeaderField, staticTable } from '../../../../src/net/http2/hpack/tables.js'

const maxDecoderBytes = 6000

const latin1 = (maxLength: number) =>
  fc.string({
    unit: fc.integer({ min: 0, max: 255 }).map((c) => String.fromCharCode(c)),
    maxLength,
  })

/** Mixes arbitrary fields with a few common ones, to get table hits. */
const field: fc.Arbitrary<OutgoingField> = fc.record({
  name: fc.oneof(fc.constantFrom(':path', ':status', 'content-type', 'a', 'b', 'c'), latin1(50)),
  value: fc.oneof(fc.constantFrom('/', '200', 'application/grpc', '', 'x'), latin1(300)),
  indexing: fc.constantFrom('incremental', 'none', 'never'),
})

const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ fields: fc.array(field, { maxLength: 12 }) }) },
  { weight: 1, arbitrary: fc.record({ peerBytes: fc.nat({ max: maxDecoderBytes }) }) },
)

test('fields round-trip across many blocks and table sizes', async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 30 }),
      fc.constantFrom(0, 100, 400, 4096, 9000),
      (steps, maxTableBytes) => {
        const encoder = new HpackEncoder({ maxTableBytes })
        const decoder = new HpackDecoder({ maxTableBytes: maxDecoderBytes, maxListBytes: 1e6 })
        for (const each of steps) {
          if ('peerBytes' in each) encoder.setPeerTableBytes(each.peerBytes)
          else {
            const { fields } = decoder.decode(encoder.encode(each.fields))
            expect(fields).toEqual(each.fields.map(({ name, value }) => ({ name, value })))
          }
        }
      },
    ),
    { numRuns: 300 },
  )
})

test('identical blocks decode identically while the table version is unchanged', async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(field, { maxLength: 4 }), { maxLength: 20 }), (lists) => {
      const encoder = new HpackEncoder({ maxTableBytes: 300 })
      const decoder = new HpackDecoder({ maxTableBytes: 300, maxListBytes: 1e6 })
      for (const list of lists) {
        const before = decoder.tableVersion
        const block = encoder.encode(list)
        const decoded = decoder.decode(block)
        if (decoder.tableVersion !== before) continue
        expect(decoder.decode(block)).toEqual(decoded)
        expect(decoder.tableVersion).toBe(before)
      }
    }),
  )
})

const prefaceBytes = 24
const frameHeaderBytes = 9
const headersType = 1
const settingsType = 4
const endStreamAndHeaders = 0x05

const closers: (() => void)[] = []

afterEach(() => {
  for (const close of closers.splice(0)) close()
})

test('node:http2 decodes what we encode, and we decode what it encodes', async () => {
  const decoder = new HpackDecoder({ maxTableBytes: 4096, maxListBytes: 65_536 })
  const encoder = new HpackEncoder({ maxTableBytes: 4096 })
  const received: (readonly HeaderField[])[] = []
  const answer: HeaderField[] = [
    { name: ':status', value: '200' },
    ...fieldsOfEveryName((name) => `answer to ${name} \u00e4`),
  ]
  const port = await serve((block) => {
    received.push(decoder.decode(block).fields)
    return encoder.encode(answer)
  })
  const client = connect(`http://127.0.0.1:${port}`)
  closers.push(() => client.destroy())
  const question = Object.fromEntries(
    fieldsOfEveryName((name) => `question of ${name} \u00fc~|<`).map(({ name, value }) => [
      name,
      value,
    ]),
  )
  // In the second round, nearly all fields are table hits.
  for (let round = 0; round < 2; round++) {
    const request = client.request({ ':path': '/path', ...question })
    const [headers] = (await once(request, 'response')) as [IncomingHttpHeaders]
    for (const { name, value } of answer.slice(1)) {
      expect([name, [headers[name]].flat()]).toEqual([name, [value]])
    }
    expect(
      Object.fromEntries((received[round] ?? []).map((each) => [each.name, each.value])),
    ).toEqual(expect.objectContaining({ ':method': 'GET', ':path': '/path', ...question }))
    request.destroy()
  }
})

/** Static table names that are valid in any request or response. */
function fieldsOfEveryName(value: (name: string) => string): HeaderField[] {
  const reserved = /^(?::.*|host|content-length|transfer-encoding|age|cookie)$/
  return staticTable
    .filter(({ name }) => !reserved.test(name))
    .map(({ name }) => ({ name, value: value(name) }))
}

/** A minimal server that responds to each HEADERS frame with the result of `answer`. */
async function serve(answer: (block: Buffer) => Buffer): Promise<number> {
  const server = createServer((socket) => {
    closers.push(() => socket.destroy())
    socket.write(frame(settingsType, 0, 0, Buffer.alloc(0)))
    answerFrames(socket, answer)
  })
  closers.push(() => server.close())
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}

function answerFrames(socket: Socket, answer: (block: Buffer) => Buffer): void {
  let pending = Buffer.alloc(0)
  let position = prefaceBytes
  socket.on('data', (bytes: Buffer) => {
    pending = Buffer.concat([pending, bytes])
    for (;;) {
      if (pending.length < position + frameHeaderBytes) return
      const end = position + frameHeaderBytes + pending.readUIntBE(position, 3)
      if (pending.length < end) return
      const [type, flags] = pending.subarray(position + 3, position + 5)
      const stream = pending.readUInt32BE(position + 5)
      const payload = pending.subarray(position + frameHeaderBytes, end)
      position = end
      if (type !== headersType) continue
      const hasPriority = ((flags ?? 0) & 0x20) !== 0
      const block = answer(payload.subarray(hasPriority ? 5 : 0))
      socket.write(frame(headersType, endStreamAndHeaders, stream, block))
    }
  })
}

function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(frameHeaderBytes)
  header.writeUIntBE(payload.length, 0, 3)
  header[3] = type
  header[4] = flags
  header.writeUInt32BE(stream, 5)
  return Buffer.concat([header, payload])
}
