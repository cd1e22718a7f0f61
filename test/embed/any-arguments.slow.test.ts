import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { connect, type Metastore, MetastoreError, TestClock } from '../../src/index.js'
import * as requests from '../../src/wire/generated/request-fields.js'
import type { Field, MessageFields } from '../../src/wire/message-fields.js'
import { cases } from '../support/effort.js'
import { createMetastore } from '../support/embedded-server.js'

let server: Metastore

beforeEach(async () => {
  // No lease expires with this clock, so only the test's calls change the state.
  server = await createMetastore({ clock: new TestClock(), seed: { a: 'seeded' } })
})

afterEach(() => server.close())

const anything = fc.oneof(
  fc.anything({
    withBigInt: true,
    withBoxedValues: true,
    withDate: true,
    withMap: true,
    withNullPrototype: true,
    withSparseArray: true,
    withTypedArray: true,
    maxDepth: 2,
  }),
  fc.constantFrom(null, Number.NaN, -1, 0.5, 2 ** 53, '\ud800', Symbol('s'), () => 'a'),
)
const bytes = fc.oneof(fc.constantFrom('a', 'b', '\0', ''), fc.string(), fc.uint8Array())

/** Mostly of the right type, so that a request gets past its first field. */
function mostly(right: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> {
  return fc.oneof({ arbitrary: right, weight: 9 }, anything)
}

function valueFor(field: Field, depth: number): fc.Arbitrary<unknown> {
  switch (field.type) {
    case 'message':
      return depth === 0 ? fc.constant({}) : requestOf(field.of(), depth - 1)
    case 'enum':
      return fc.constantFrom(...Object.values(field.values))
    case 'bool':
      return fc.boolean()
    case 'bytes':
    case 'string':
      return bytes
    default:
      return fc.oneof(fc.integer({ min: -1, max: 3 }), fc.maxSafeInteger())
  }
}

function requestOf({ fields }: MessageFields<unknown>, depth = 3): fc.Arbitrary<unknown> {
  const entries = Object.entries<Field>(fields).map(([name, field]) => {
    const value = mostly(valueFor(field, depth))
    const whole = field.isList ? mostly(fc.array(value, { maxLength: 2 })) : value
    return fc.tuple(fc.constant(name), whole)
  })
  const given = fc.array(fc.oneof(...entries), { maxLength: 3 }).map(Object.fromEntries)
  return given.map((request) => ('key' in fields ? { key: 'a', ...request } : request))
}

/** Makes an untyped call and returns its error. A failed call must not change the state. */
async function attempt(target: object, method: string, ...given: unknown[]): Promise<unknown> {
  const before = state()
  try {
    const answer = await Reflect.apply(Reflect.get(target, method), target, given)
    if (Symbol.asyncIterator in Object(answer)) for await (const _ of Object(answer)) break
    return undefined
  } catch (error) {
    if (error instanceof MetastoreError) expect(error.code).not.toBe('invariant-violated')
    else expect(error).toBeInstanceOf(TypeError)
    expect(state()).toEqual(before)
    return error
  }
}

function state() {
  const { leases, alarms } = server.store.storageStatus()
  return { revision: server.store.header().revision, leases, alarms }
}

async function stored(key: string): Promise<Buffer | undefined> {
  return (await server.store.range({ key })).kvs[0]?.value
}

describe('arbitrary arguments to the embedded store', () => {
  test.each<readonly [string, fc.Arbitrary<unknown>]>([
    ['range', requestOf(requests.rangeRequestFields)],
    ['rangeStream', requestOf(requests.rangeRequestFields)],
    ['changes', requestOf(requests.changesRequestFields)],
    ['put', requestOf(requests.putRequestFields)],
    ['deleteRange', requestOf(requests.deleteRangeRequestFields)],
    ['txn', requestOf(requests.txnRequestFields)],
    ['compact', requestOf(requests.compactionRequestFields)],
    ['leaseGrant', requestOf(requests.leaseGrantRequestFields)],
    ['leaseRevoke', requestOf(requests.leaseRevokeRequestFields)],
    ['leaseKeepAlive', requestOf(requests.leaseKeepAliveRequestFields)],
    ['leaseTimeToLive', requestOf(requests.leaseTimeToLiveRequestFields)],
    ['hashKv', requestOf(requests.hashKVRequestFields)],
    ['alarm', requestOf(requests.alarmRequestFields)],
    ['downgrade', requestOf(requests.downgradeRequestFields)],
    ...['moveLeader', 'members', 'leaseLeases', 'hash', 'defragment', 'snapshot', 'watch'].map(
      (method) => [method, anything] as const,
    ),
  ])('%s succeeds, or rejects without side effects', async (method, request) => {
    const options = mostly(fc.constant(undefined))
    const property = fc.property(fc.tuple(mostly(request), options), async (given) => {
      await attempt(server.store, method, ...given)
    })
    await fc.assert(property, { numRuns: cases(300) })
    await expect(stored('absent')).resolves.toBeUndefined()
  })

  test('a watch is created or rejected, and writes still succeed', async () => {
    const request = mostly(requestOf(requests.watchCreateRequestFields))
    const property = fc.property(request, anything, async (create, id) => {
      const stream = server.store.watch({ send: () => true })
      await attempt(stream, 'create', create)
      await server.store.put({ key: 'a' })
      await attempt(stream, 'cancel', id)
      stream.close()
    })
    await fc.assert(property, { numRuns: cases(300) })
  })

  test('stores strings and bytes unchanged, and throws a TypeError for other values', async () => {
    const property = fc.property(fc.oneof(bytes, anything), async (value = '') => {
      const error = await attempt(server.store, 'put', { key: 'a', value })
      const isText = typeof value === 'string' && value !== '\ud800'
      if (isText || value instanceof Uint8Array)
        expect(await stored('a')).toEqual(Buffer.from(value))
      else expect(String(error)).toMatch(/^TypeError: put: value must /)
    })
    await fc.assert(property, { numRuns: cases(1000) })
  })
})

describe.each([
  ['in the process', () => server.client],
  ['over the network', () => connect(server.endpoints)],
])('the client %s', (_where, open) => {
  test('accepts arbitrary arguments or rejects them without side effects', async () => {
    await using client = open()
    const text = mostly(fc.constantFrom('a', 'b', ''))
    const name = fc.constantFrom('ttlSeconds', 'ifRevision', 'signal')
    const options = mostly(fc.dictionary(name, fc.oneof(fc.nat(3), anything), { maxKeys: 2 }))
    const call = fc.oneof(
      fc.tuple(fc.constant('put'), text, text, options),
      fc.tuple(fc.constantFrom('get', 'getEntry', 'list', 'delete', 'leader'), text, options),
    )
    const property = fc.property(call, async ([method, ...given]) => {
      await attempt(client, method, ...given)
    })
    await fc.assert(property, { numRuns: cases(1000) })
  })

  test.each([
    [60, 'options must be an object'],
    [{ ttlSeconds: null }, 'ttlSeconds must be a number greater than 0'],
    [{ ttlSeconds: '1h' }, 'ttlSeconds must be a number greater than 0'],
    [{ ifRevision: 'latest' }, 'ifRevision must be a revision or 0'],
    [{ signal: true }, 'signal must be an AbortSignal'],
  ])('writes nothing with options %j', async (options, message) => {
    await using client = open()
    const error = await attempt(client, 'put', 'b', 'value', options)
    expect(String(error)).toContain(`TypeError: ${message}`)
  })
})
