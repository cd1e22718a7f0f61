import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { systemFileSystem } from '../../../src/base/disk/file-system.js'
import { crc32c } from '../../../src/base/encoding/crc32c.js'
import { readEtcdState } from '../../../src/member/etcd/etcd-state.js'
import {
  change,
  encodeDatabase,
  encodeWal,
  entry,
  message,
  request,
  state,
  type WalRecord,
} from '../../support/etcd-files.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

const own = 0xfedcba9876543210n
const put = request(4, { 1: 'key', 2: 'value' })
const largePut = request(4, { 1: 'key', 2: 'v'.repeat(1_500_000) })
const grant = request(8, { 1: 60 })
const on = (host: string) => ({ peerURLs: [`http://${host}`] })
const promotion = { peerURLs: null, isPromote: true }
const publish = (index: number, id: number, name: string, prefix = '') =>
  entry(
    index,
    message({ 2: 'PUT', 3: `${prefix}/0/members/${id}/attributes`, 4: JSON.stringify({ name }) }),
  )

let folder: TemporaryFolder
let segments: string[]
const at = (name: string) => join(folder.path, name)

beforeEach(async () => {
  folder = await temporaryFolder('etcd-state')
  for (const name of ['member/snap', 'wal']) mkdirSync(at(name), { recursive: true })
  writeSnap([own])
  await writeDatabase('3.6.0')
})

afterEach(() => folder.remove())

/** Its index is 5. */
function writeSnap(voters: bigint[], learners: bigint[] = []): void {
  const members = [...voters, ...learners].map((id) => [
    id.toString(16),
    { Children: { raftAttributes: { Value: JSON.stringify(on(`snap-${id}`)) } } },
  ])
  const cluster = { Children: { members: { Children: Object.fromEntries(members) } } }
  const data = message({
    1: JSON.stringify({ Root: { Children: { 0: cluster } } }),
    2: message({ 1: message({ 1: voters, 2: learners }), 2: 5 }),
  })
  writeFileSync(at('member/snap/1.snap'), message({ 1: crc32c(data), 2: data }))
}

/** The consistent index is 10. */
async function writeDatabase(
  version: string,
  others: Record<string, object> = {},
  alarms: Uint8Array[] = [],
): Promise<void> {
  const members = Object.entries({ ...others, [own.toString(16)]: { name: 'own' } })
  const buckets: Record<string, (string | Buffer)[][]> = {
    alarm: alarms.map((alarm) => [Buffer.from(alarm)]),
    cluster: [['clusterVersion', version]],
    key: [],
    members: members.map(([id, rest]) => [
      id,
      JSON.stringify({ peerURLs: [`http://${id}`], ...rest }),
    ]),
    meta: [['consistent_index', Buffer.from('000000000000000a', 'hex')]],
  }
  writeFileSync(at('member/snap/db'), await encodeDatabase(buckets))
}

/** Takes the records of each segment by its first index. */
function writeWal(recordsByIndex: Record<number, WalRecord[]>): void {
  segments = encodeWal(own, 99n, recordsByIndex).map(([name, contents]) => {
    const path = at(`wal/${name}`)
    writeFileSync(path, contents)
    return path
  })
}

function read(wasShutDown = true) {
  return readEtcdState(systemFileSystem, {
    dataDirectory: folder.path,
    walDirectory: at('wal'),
    wasShutDown,
  })
}

function edit(path: string | undefined, alter: (bytes: Buffer) => Buffer): void {
  writeFileSync(path ?? '', alter(readFileSync(path ?? '')))
}

test('reads the identity and the highest term, across segments', async () => {
  writeWal({ 0: [entry(3, put)], 4: [entry(9, largePut)], 10: [entry(10, put), state(10, 7)] })
  // Entries before the snapshot are not needed.
  edit(segments[0], () => Buffer.from('unreadable'))
  expect(await read()).toEqual({
    memberId: own,
    clusterId: 99n,
    members: [{ id: own, name: 'own', peerUrls: ['http://fedcba9876543210'] }],
    term: 7,
    revision: 1,
    isAuthEnabled: false,
    appliedIndex: 10,
    neededIndex: 0,
  })
})

const harmless = [
  new Uint8Array(),
  message({ 1: 7, 2: 'PUT', 3: '/0/version', 4: '3.4.0' }),
  ...[3, 10, 11, 1012, 1102, 1301].map((field) => request(field)),
]

test.each<[string, string, boolean, WalRecord[], number, number]>([
  [
    'entries that change nothing',
    '3.6.0',
    false,
    harmless.map((data, at) => entry(11 + at, data)),
    10,
    0,
  ],
  ['a committed lease', '3.6.0', true, [entry(11, grant), state(11)], 10, 11],
  ['an unknown request', '3.7.0', true, [entry(11, request(77)), state(11)], 10, 11],
  ['a proposal without a quorum', '3.6.0', true, [entry(11, put), state(10)], 10, 0],
  ['the same after a crash', '3.6.0', false, [entry(11, put), state(10)], 10, 11],
  [
    'an overwritten suffix',
    '3.6.0',
    false,
    [entry(11, put), entry(12, put), entry(11, new Uint8Array(), 3)],
    10,
    0,
  ],
  [
    'a snapshot that was not installed',
    '3.4.0',
    true,
    [[5, message({ 1: 50 })], state(50)],
    10,
    50,
  ],
  [
    'a lease and a failed transaction',
    '3.4.0',
    true,
    [entry(11, grant), entry(12, request(6)), state(12)],
    12,
    0,
  ],
  ['a lease before a crash', '3.4.0', false, [entry(11, grant), state(11)], 10, 11],
  ['a put that cannot have failed', '3.4.0', true, [entry(11, put), state(11)], 10, 11],
  [
    'a put with a missing lease',
    '3.4.0',
    true,
    [entry(11, request(4, { 3: 1 })), state(11)],
    11,
    0,
  ],
  [
    'a put during an alarm',
    '3.4.0',
    true,
    [entry(11, put), entry(12, request(10, { 1: 2 })), state(12)],
    12,
    0,
  ],
  [
    'more than etcd applies at once',
    '3.4.0',
    true,
    [entry(11, request(6, { 2: largePut })), state(11)],
    10,
    11,
  ],
])(
  'finds how far the data goes after %s in %s',
  async (_, version, wasShutDown, records, appliedIndex, neededIndex) => {
    await writeDatabase(version)
    writeWal({ 0: [entry(10, put), ...records] })
    expect(await read(wasShutDown)).toMatchObject({ appliedIndex, neededIndex })
  },
)

test.each<[string, (bytes: Buffer) => Buffer]>([
  ['cut off', (bytes) => bytes.subarray(0, -1000)],
  ['partly unwritten', (bytes) => bytes.fill(0, 2048, 2560)],
])('ignores a last record that is %s, but only in the last segment', async (_, tear) => {
  const records = [entry(11, put), state(10), entry(12, largePut)]
  writeWal({ 0: records })
  edit(segments[0], tear)
  expect(await read()).toMatchObject({ neededIndex: 11 })
  writeWal({ 0: records, 13: [] })
  edit(segments[0], tear)
  await expect(read()).rejects.toThrow(`${segments[0]} is damaged`)
})

test('rejects a corrupt record and a missing segment', async () => {
  writeWal({ 0: [entry(10, put)], 11: [entry(11, put)], 12: [entry(12, largePut)] })
  edit(segments[2], (bytes) => bytes.fill(1, 2048, 2049))
  await expect(read()).rejects.toThrow(`${segments[2]} is damaged at byte 56`)
  rmSync(segments[1] ?? '')
  await expect(read()).rejects.toThrow(`${segments[2]} is damaged at byte 0`)
})

test('takes the members from Raft, and their names from the database', async () => {
  const promoted = { name: 'promoted', isLearner: true }
  await writeDatabase('3.5.0', { 1: { name: 'stale' }, 2: promoted, 3: { name: 'added' } })
  writeSnap([own, 4n], [2n])
  writeWal({
    0: [
      change(6, 0, 2n, promotion),
      change(7, 0, 3n),
      change(8, 1, 4n),
      change(9, 0, 5n),
      state(10),
    ],
  })
  expect((await read()).members.map(({ name }) => name)).toEqual(['promoted', 'added', 'own'])
})

const unchanged = ['b http://snap-2']

test.each<[string, string, WalRecord[], string[]]>([
  ['no change', '3.5.0', [], unchanged],
  ['no change', '3.6.0', [], ['b http://2']],
  ['an update', '3.5.0', [change(6, 2, 2n, on('new'))], ['b http://new']],
  ['an update to a URL in use', '3.5.0', [change(6, 2, 2n, on(`snap-${own}`))], unchanged],
  ['an uncommitted update', '3.5.0', [change(11, 2, 2n, on('new'))], unchanged],
  ['an overwritten removal', '3.5.0', [change(6, 1, 2n), entry(6, put, 3)], unchanged],
  ['a removal that left its row', '3.5.0', [change(6, 1, 2n)], []],
  ['a promotion that came too late', '3.5.0', [change(6, 1, 2n), change(7, 0, 2n, promotion)], []],
  ['a repeated addition', '3.5.0', [change(6, 3, 2n, on('new'))], unchanged],
  ['a rejected addition and its retry', '3.5.0', [change(6, 3, 3n), change(7, 3, 3n)], unchanged],
  [
    'the addition of a removed ID',
    '3.5.0',
    [change(6, 0, 3n), change(7, 1, 3n), change(8, 0, 3n)],
    unchanged,
  ],
  [
    'an addition that left no row',
    '3.5.0',
    [change(6, 0, 3n, on('new')), publish(7, 3, 'c')],
    [...unchanged, 'c http://new'],
  ],
  ['a new name', '3.5.0', [publish(6, 2, 'new')], ['new http://snap-2']],
  [
    'a new name from a 3.6 member',
    '3.5.0',
    [entry(6, request(1301, { 1: 2, 2: message({ 1: 'new' }) }))],
    ['new http://snap-2'],
  ],
  ["a user's v2 key that looks like a name", '3.5.0', [publish(6, 2, 'new', '/1')], unchanged],
])('finds the other members after %s in %s', async (_, version, records, expected) => {
  await writeDatabase(version, { 2: { name: 'b' } })
  writeSnap([own, 2n])
  writeWal({ 0: [...records, state(10)] })
  const others = (await read()).members.filter(({ id }) => id !== own)
  expect(others.map(({ name, peerUrls }) => `${name} ${peerUrls}`)).toEqual(expected)
})

test('rejects a learner of the snapshot until it is promoted', async () => {
  await writeDatabase('3.5.0', { 2: { isLearner: true } })
  writeSnap([own], [2n])
  const records = [publish(6, 2, 'b'), change(7, 2, 2n, on('new'))]
  writeWal({ 0: [...records, state(10)] })
  await expect(read()).rejects.toThrow('member "b" is a learner')
  writeWal({ 0: [...records, change(8, 0, 2n, promotion), state(10)] })
  expect((await read()).members).toHaveLength(2)
})

test.each([
  [{ name: 'new', isLearner: true }, 3, 'member "new" is a learner'],
  [{}, 0, 'member 0000000000000002 has never started'],
])('rejects the member %j', async (member, type, problem) => {
  await writeDatabase('3.6.0', { 2: member })
  writeWal({ 0: [change(6, type, 2n), state(10)] })
  await expect(read()).rejects.toThrow(problem)
})

test('rejects a CORRUPT alarm, but not NOSPACE', async () => {
  writeWal({ 0: [state(10)] })
  await writeDatabase('3.6.0', {}, [message({ 1: 2, 2: 1 })])
  expect(await read()).toMatchObject({ appliedIndex: 10 })
  await writeDatabase('3.6.0', {}, [message({ 1: 2, 2: 2 })])
  await expect(read()).rejects.toThrow('CORRUPT alarm for member 0000000000000002')
})
