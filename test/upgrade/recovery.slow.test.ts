import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { pendingClaim, readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { Metastore } from '../../src/index.js'
import { RecoveryFile } from '../../src/member/data-directory/recovery-record.js'
import { system } from '../../src/member/system/index.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

const { disk, random } = system
const open = (dataDirectory: string) =>
  RecoveryFile.open({ disk, dataDirectory, walDirectory: undefined, engine: 'level' })

test('a recorded recovery can be continued', async () => {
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
