import { once } from 'node:events'
import { describe, expect, test } from 'vitest'
import { toByteString } from '../../src/base/encoding/bytes.js'
import { Metastore, messages } from '../../src/index.js'
import { fromFile, invoke } from '../member/configuration/invoke.js'

describe.each([
  ['range-cache-bytes', 'ETCD_RANGE_CACHE_BYTES', 'rangeCacheBytes'],
  ['range-cache-file-bytes', 'ETCD_RANGE_CACHE_FILE_BYTES', 'rangeCacheFileBytes'],
  ['key-facts-bytes', 'ETCD_KEY_FACTS_BYTES', 'keyFactsBytes'],
])('%s', (flag, variable, option) => {
  test.each([
    [`--${flag}`, { words: [`--${flag}`, '0'] }],
    [`--${flag}`, { words: [`-${flag}=1024`] }],
    [variable, { environment: { [variable]: '1024' } }],
    [`${flag} in etcd.yaml`, { words: fromFile, file: `${flag}: 1024` }],
  ])('%s only adds a warning', (origin, given) => {
    const warning = `${origin} is deprecated and has no effect; use --row-cache-bytes to size the cache`
    expect(invoke(given)).toEqual({ ...invoke({}), warnings: [warning] })
  })

  const warning = `${option} is deprecated and has no effect; use rowCacheBytes to size the cache`

  test('the option logs a warning', async () => {
    const warnings: string[] = []
    const logger = {
      debug() {},
      info() {},
      error() {},
      warn: (text: string) => warnings.push(text),
    }
    await using _server = await Metastore.create({ [option]: 0, logger })
    expect(warnings).toContain(warning)
  })

  test('without a logger, the option emits a process warning', async () => {
    const emitted = once(process, 'warning')
    await using _server = await Metastore.create({ [option]: 0 })
    expect(await emitted).toMatchObject([
      { name: 'DeprecationWarning', message: `metastore: ${warning}` },
    ])
  })
})

const error = { code: 'c', text: 't' }
const head = {
  groupId: 1n,
  term: 2,
  snapshotIndex: 3,
  snapshotTerm: 4,
  members: [messages.PeerSnapshotMember.create({ memberId: 5n, voter: true })],
  autoLeave: true,
}

// The bytes were written by cabc7d8.
test.each([
  ['LeaderQuestion', { leaseKeepAlive: { id: 7n } }, '0a020807'],
  ['ProcessQuestion', { takenPart: {} }, '0a00'],
  ['PeerReceipt', { receivedBytes: 300 }, '08ac02'],
  ['PeerQuestion', { groupId: 1n, question: Buffer.from('q') }, '0801120171'],
  ['PeerAnswer', { answer: Buffer.from('a') }, '0a0161'],
  ['PeerAnswer', { error }, '12060a0163120174'],
  ['PeerSnapshotReceipt', { error }, '0a060a0163120174'],
  ['PeerSnapshotHead', head, '08011002180320042a04080510013001'],
  ['PeerSnapshotPiece', { head }, '0a1008011002180320042a04080510013001'],
  ['PeerSnapshotPiece', { header: head }, '0a1008011002180320042a04080510013001'],
] as const)('%s keeps its fields and bytes', (name, fields, hex) => {
  const codec = messages[name] as messages.MessageCodec<object>
  expect(codec.name).toBe(`metastore.v1.${name}`)
  expect(codec.encode(codec.create(fields)).toString('hex')).toBe(hex)
  const decoded = codec.decode(Buffer.from(hex, 'hex'))
  for (const [field, value] of Object.entries(fields)) expect(decoded).toHaveProperty(field, value)
})

test('a KeyValueBlock can be changed and read as encoded key-values', () => {
  const [a, b, c] = ['a', 'b', 'c'].map((key) =>
    messages.KeyValue.decode(Buffer.from(`\x0a\x01${key}`)),
  )
  const block = messages.KeyValueBlock.of([a, c], 0, 2).changed([
    { key: toByteString(a.key), keyValue: undefined },
    { key: toByteString(b.key), keyValue: b },
  ])
  const { keyValues } = messages.EncodedKeyValues.of([{ block, from: 0, to: block.count }])
  expect(keyValues.map(({ key }) => key.toString())).toEqual(['b', 'c'])
})

test('`Event.deletion` takes the previous value itself, or a function that returns it', () => {
  const previous = messages.KeyValue.decode(Buffer.from('0a016b', 'hex'))
  expect(messages.Event.deletion(previous, 2, previous).prevKv).toBe(previous)
  expect(messages.Event.deletion(previous, 2, () => previous).prevKv).toBe(previous)
})
