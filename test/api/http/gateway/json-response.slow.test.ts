import { Readable } from 'node:stream'
import type { DescField, DescMessage, JsonValue } from '@bufbuild/protobuf'
import { create, fromBinary, ScalarType, toBinary, toJson } from '@bufbuild/protobuf'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { chunkLength, JsonEncoder } from '../../../../src/api/http/gateway/json-encoder.js'
import type { BytesForm } from '../../../../src/api/http/gateway/json-messages.js'
import { JsonResponse } from '../../../../src/api/http/gateway/json-response.js'
import { Exchange, type Fields } from '../../../../src/api/http/transport/exchange.js'
import { nextTurn } from '../../../../src/base/time/timers.js'
import type { SocketPeer } from '../../../../src/net/rpc/call-context.js'
import { methodRows } from '../../../../src/wire/methods.js'
import { methodDescriptor, registry } from '../../../../src/wire/registry.js'
import { cases } from '../../../support/effort.js'

const responseTypes = [...methodRows]
  .filter(([, { routes }]) => routes.length > 0)
  .map(([path]) => methodDescriptor(path)?.output as DescMessage)
const range = registry.getMessage('etcdserverpb.RangeResponse') as DescMessage
const forms = ['base64', 'text'] as const

const encode = (type: DescMessage, fields: object) =>
  Buffer.from(toBinary(type, create(type, fields as never)))

/** The reference: protobuf-es's JSON, with bytes fields rewritten for the text form. */
function expectedJson(type: DescMessage, bytes: Buffer, form: BytesForm): string {
  const json = toJson(type, fromBinary(type, bytes), { useProtoFieldName: true })
  return JSON.stringify(form === 'text' ? withText({ message: type }, json) : json)
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

function withText(
  field: { message?: DescMessage | undefined; scalar?: ScalarType | undefined },
  json: JsonValue,
): unknown {
  if (Array.isArray(json)) return json.map((element) => withText(field, element))
  const fields = field.message?.fields
  if (fields !== undefined) {
    const named = (name: string) => fields.find((inner) => inner.name === name) as DescField
    return Object.fromEntries(
      Object.entries(json as object).map(([name, value]) => [name, withText(named(name), value)]),
    )
  }
  if (field.scalar !== ScalarType.BYTES) return json
  try {
    return decoder.decode(Buffer.from(String(json), 'base64'))
  } catch {
    return { base64: json }
  }
}

function chunksOf(type: DescMessage, parts: Buffer[], form: BytesForm): Buffer[] {
  const encoder = new JsonEncoder(type, parts, form)
  const chunks = []
  while (!encoder.isDone) chunks.push(Buffer.from(encoder.next()))
  return chunks
}

const text = fc.string({
  unit: fc.oneof(
    fc.constantFrom('"', '\\', '\n', '\0', '\ufeff', '\u2028'),
    fc.string({ unit: 'binary', maxLength: 1 }),
  ),
  maxLength: 5,
})
const scalars: Partial<Record<ScalarType, fc.Arbitrary<unknown>>> = {
  [ScalarType.BOOL]: fc.boolean(),
  [ScalarType.INT32]: fc.integer(),
  [ScalarType.UINT32]: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  [ScalarType.INT64]: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  [ScalarType.UINT64]: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
  [ScalarType.STRING]: text,
  [ScalarType.BYTES]: fc.oneof(
    fc.uint8Array(),
    text.map((value) => Buffer.from(value)),
  ),
}

function messages(type: DescMessage, depth = 0): fc.Arbitrary<object> {
  const values = (field: DescField) => {
    if (field.message !== undefined) return messages(field.message, depth + 1)
    return field.scalar === undefined
      ? fc.integer({ min: -1, max: 4 })
      : (scalars[field.scalar] as fc.Arbitrary<unknown>)
  }
  const members = (depth > 5 ? [] : type.members).map((member) => {
    if (member.kind === 'oneof') {
      const choices = member.fields.map((field) =>
        fc.record({ case: fc.constant(field.localName), value: values(field) }),
      )
      return [member.localName, fc.oneof(...choices)]
    }
    return [
      member.localName,
      member.fieldKind === 'list' ? fc.array(values(member), { maxLength: 3 }) : values(member),
    ]
  })
  return fc.record(Object.fromEntries(members), { requiredKeys: [] })
}

describe('the JSON encoder', () => {
  test('matches protobuf-es for every response type, also when merged or split anywhere', async () => {
    for (const type of new Set(responseTypes)) {
      const encoded = messages(type).map((fields) => encode(type, fields))
      const property = fc.property(encoded, encoded, fc.nat(), (first, second, cut) => {
        // Concatenation merges messages, which puts their fields out of order.
        const merged = Buffer.concat([first, second])
        const at = cut % (first.length + 1)
        for (const form of forms) {
          const json = (...parts: Buffer[]) => chunksOf(type, parts, form).join('')
          const expected = expectedJson(type, first, form)
          expect(json(first)).toBe(expected)
          expect(json(first.subarray(0, at), first.subarray(at))).toBe(expected)
          expect(json(first, second)).toBe(expectedJson(type, merged, form))
        }
      })
      await fc.assert(property, { numRuns: cases(5) })
    }
  })

  test('omits explicit default values and unknown fields', () => {
    const bytes = Buffer.from('12040a00100018002000f80101', 'hex')
    expect(chunksOf(range, [bytes], 'base64').join('')).toBe('{"kvs":[{}]}')
  })

  test.each(forms)('splits long values in %s form', (form) => {
    const values = ['a😀"é€'.repeat(9000), 'x'.repeat(49_152), Buffer.alloc(150_001, 0xff)]
    const bytes = encode(range, { kvs: values.map((value) => ({ value: Buffer.from(value) })) })
    const chunks = chunksOf(range, [bytes], form)
    expect(chunks.join('') === expectedJson(range, bytes, form)).toBe(true)
    for (const { length } of chunks) expect(length).toBeLessThan(3 * chunkLength)
  })
})

/** A client that reads only when told to. */
class SlowExchange extends Exchange {
  readonly method = 'POST'
  readonly target = '/'
  readonly peer = {} as SocketPeer
  readonly body = new Readable()
  fields: Fields = {}
  text = ''
  unreadBytes = 0
  state = 'open'
  header = () => undefined
  begin(_: number, fields: Fields) {
    this.fields = fields
  }
  write(bytes: Buffer) {
    this.text += bytes
    this.unreadBytes += bytes.length
  }
  end() {
    this.state = 'ended'
  }
  abort() {
    this.state = 'aborted'
  }
  read(maxBytes = Number.POSITIVE_INFINITY) {
    const bytes = Math.min(maxBytes, this.unreadBytes)
    this.unreadBytes -= bytes
    this.listener.onSent(bytes)
  }
}

describe('a JSON response', () => {
  const value = Buffer.alloc(600_000, 'v')
  const large = encode(range, { kvs: [{ value }] })
  const largeJson = JSON.stringify({ kvs: [{ value: value.toString('base64') }] })
  const small = encode(range, { more: true })
  const message = (bytes: Buffer) =>
    [() => new JsonEncoder(range, [bytes], 'base64'), bytes.length] as const

  function start() {
    const exchange = new SlowExchange()
    const progress = { sentBytes: 0 }
    const response = new JsonResponse(exchange, {
      onSent: (bytes) => {
        progress.sentBytes += bytes
      },
      onLost() {},
    })
    return { exchange, response, progress }
  }

  async function turns(count: number) {
    for (let turn = 0; turn < count; turn++) await nextTurn()
  }

  test('has a content length if it is small', () => {
    const { exchange, response, progress } = start()
    response.sendOnly(...message(small))
    expect(exchange).toMatchObject({
      text: '{"more":true}\n',
      fields: { 'content-length': '14' },
      state: 'ended',
    })
    exchange.read()
    expect(progress.sentBytes).toBe(small.length)
  })

  test('waits for the client, counts as unsent meanwhile, and keeps its order', async () => {
    const { exchange, response, progress } = start()
    response.sendResult(...message(large))
    response.sendResult(...message(small))
    response.sendError({ error: { code: 14 } })
    response.end()
    expect(exchange.unreadBytes).toBeLessThan(2 * chunkLength)
    await turns(20)
    expect(exchange.unreadBytes).toBeLessThan(4 * chunkLength)
    expect(progress.sentBytes).toBe(0)
    while (exchange.state === 'open' || exchange.unreadBytes > 0) {
      expect(progress.sentBytes).toBeLessThanOrEqual(
        (exchange.text.length - exchange.unreadBytes) * 0.75,
      )
      exchange.read(50_000)
      await nextTurn()
    }
    const expected = `{"result":${largeJson}}\n{"result":{"more":true}}\n{"error":{"code":14}}\n`
    expect(exchange.text === expected).toBe(true)
    expect(progress.sentBytes).toBe(large.length + small.length)
  })

  test.each([
    ['sendResult', `{"result":${largeJson}}\n`.length],
    ['sendOnly', largeJson.length + 1],
  ] as const)(
    '%s declares the size of a large message without holding its JSON',
    async (send, size) => {
      const { exchange, response } = start()
      const sizes: number[] = []
      Object.defineProperty(exchange, 'needsMessageSizes', { value: true })
      exchange.startMessage = (bytes) => void sizes.push(bytes)
      response[send](...message(large))
      expect([response.hasBegun, sizes]).toEqual([true, []])
      await turns(40)
      expect(sizes).toEqual([size])
      expect(exchange.unreadBytes).toBeLessThan(4 * chunkLength)
    },
  )

  test.each(['onLost', 'abort'] as const)('stops after %s', async (stop) => {
    const { exchange, response } = start()
    response.sendOnly(...message(large))
    response[stop]()
    response.end()
    exchange.read()
    await turns(3)
    expect(exchange.unreadBytes).toBe(0)
    expect(exchange.state).not.toBe('ended')
  })
})
