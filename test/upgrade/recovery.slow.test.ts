import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  pendingClaim,
  readAncestry,
  readCatalogue,
  readOffers,
  recoveredKey,
  timelineAncestryKey,
} from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { lookAtLocal } from '../../src/extras/recovery/recover/look-local.js'
import { Metastore } from '../../src/index.js'
import { RecoveryFile } from '../../src/member/data-directory/recovery-record.js'
import type { MemberNetwork } from '../../src/member/environment.js'
import { Member } from '../../src/member/member.js'
import { system } from '../../src/system/index.js'
import { boundStore } from '../support/bound-store.js'
import { recordingLogger } from '../support/recording-logger.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'
import { peerUrls, recordedMember } from './recovery-members.js'

const { disk, random } = system
const open = (dataDirectory: string) =>
  RecoveryFile.open({ disk, dataDirectory, walDirectory: undefined, engine: 'level' })

const storedRecord = async (dataDirectory: string) =>
  JSON.parse(await readFile(join(dataDirectory, 'recovery.json'), 'utf8'))

/** The recorded peer ports may be another program's, so this network neither dials nor binds them. */
const withoutPeers: MemberNetwork = {
  ...system.network,
  checkAddresses: async () => {},
  openDescriber: () => ({
    describe: () => Promise.reject(new Error('down')),
    close() {},
    [Symbol.dispose]() {},
  }),
  openPeers: (options, listener) => ({
    ...system.network.openPeers({ ...options, peers: new Map() }, listener),
    setPeers() {},
    listen: async () => 0,
  }),
}

test('a recovery in format 1 can be continued', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('recovery', 'level', folder.path)
  const dataDirectory = join(folder.path, 'seed')
  const { id, clusterId, position } = (await open(dataDirectory)).seed
  const backup = await openTarget(join(folder.path, 'backup'), { files: disk.fileSystem, random })
  expect(pendingClaim(await readCatalogue(backup))).toMatchObject({
    id,
    clusterId,
    position,
    name: 'seed',
    isDeliberate: true,
  })
  expect((await open(join(folder.path, 'join'))).record).toEqual({
    kind: 'join',
    isReady: true,
    isMoved: true,
    isDeliberate: false,
    awaitsSeed: false,
    clusterId,
    peerUrls: ['http://localhost:2380'],
  })
  await using server = await Metastore.create({ dataDirectory, engine: 'level' })
  expect((await server.store.range({ key: Buffer.from('key') })).count).toBe(1)
  expect((await open(dataDirectory)).seed.stage).toBe('done')
})

test.each([1, 2])(
  'a seed record in format %i without an ancestry gets a fork that gives up nothing',
  async (formatVersion) => {
    await using folder = await temporaryFolder('upgrade')
    unpackFixture('recovery', 'level', folder.path)
    const dataDirectory = join(folder.path, 'seed')
    const stored = { ...(await storedRecord(dataDirectory)), formatVersion, isMoved: false }
    await writeFile(join(dataDirectory, 'recovery.json'), JSON.stringify(stored))
    const { id, clusterId, position, ancestry } = (await open(dataDirectory)).seed
    expect(ancestry).toMatchObject([{ id, parent: { clusterId, end: position }, givenUp: [] }])
  },
)

test('records in format 2, offers and ancestries are read as they were written', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('recovery-2', 'level', folder.path)
  const { id, clusterId, ancestry } = (await open(join(folder.path, 'seed'))).seed
  const awaited = {
    voters: 3,
    members: expect.arrayContaining([
      expect.objectContaining({ name: 'lost', peerUrls: [peerUrls.lost] }),
    ]),
  }
  const [finished, prepared] = ancestry
  expect(ancestry).toMatchObject([
    { parent: { clusterId, forkId: '', end: { revision: 2 } }, awaited },
    { id, parent: { forkId: finished.id, end: { revision: finished.revision + 1 } }, awaited },
  ])
  expect((await open(join(folder.path, 'join'))).record).toMatchObject({
    kind: 'join',
    isReady: true,
    isMoved: false,
    awaitsSeed: true,
    clusterId,
  })
  const { local } = await lookAtLocal(recordedMember(folder.path, 'seed'), system)
  expect(local).toMatchObject({ history: { ancestry: [finished] } })

  const backup = await openTarget(join(folder.path, 'backup'), { files: disk.fileSystem, random })
  const { timelines } = await readCatalogue(backup)
  for (const key of [recoveredKey(clusterId), timelineAncestryKey(timelines.at(-1).id)])
    expect(await readAncestry(backup, key), key).toEqual([{ ...finished, awaited }])
  const offers = await readOffers(backup)
  expect(Object.fromEntries(offers.map((offer) => [offer.name, offer]))).toMatchObject({
    seed: { peerUrls: [peerUrls.seed], seed: { fork: prepared, isNamed: true, isStarting: false } },
    join: { peerUrls: [peerUrls.join], history: { clusterId, forkId: '' } },
  })
})

test('a recovery in format 2 can be continued', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('recovery-2', 'level', folder.path)
  const configuration = recordedMember(folder.path, 'seed')
  const { formatVersion, id, ancestry } = await storedRecord(configuration.dataDirectory)
  expect(formatVersion).toBe(2)

  const member = await Member.start(configuration, {
    ...system,
    network: withoutPeers,
    logger: recordingLogger([]),
    onFatal: (error) => expect.unreachable(error.message),
  })
  try {
    const { kvs, header } = await boundStore(member.store).range({
      key: Buffer.from('a'),
      rangeEnd: Buffer.from('z'),
    })
    expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(['first', 'second'])
    expect(header.revision).toBeGreaterThanOrEqual(ancestry[1].revision)
    await expect
      .poll(() => storedRecord(configuration.dataDirectory))
      .toMatchObject({ formatVersion: 2, id, stage: 'done' })
  } finally {
    await member.close()
  }
  const { local } = await lookAtLocal(configuration, system)
  expect(local).toMatchObject({ history: { ancestry: [{ id: ancestry[0].id }, { id }] } })
})

test.each([
  ['{"formatVersion":3}', 'recovery record format 3'],
  ['{', 'recovery.json is damaged'],
])('the recovery record %s stops the start', async (text, problem) => {
  await using folder = await temporaryFolder('upgrade')
  await writeFile(join(folder.path, 'recovery.json'), text)
  await expect(Metastore.create({ dataDirectory: folder.path, engine: 'level' })).rejects.toThrow(
    problem,
  )
})
