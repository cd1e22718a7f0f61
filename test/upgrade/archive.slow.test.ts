import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { knownFormats } from '../../src/base/formats.js'
import { KvService } from '../../src/wire/generated/services.js'
import { entryPoint, startMember } from '../support/member-process.js'
import { restoreArchive } from '../support/restore-archive.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { readArchivedContents } from './archive-contents.js'
import { readExpected, unpackFixture } from './fixture.js'
import { FixtureClient } from './fixture-client.js'

const kinds = ['archiveSegment', 'archiveRun', 'archiveBase'] as const
const versions = [...new Set(kinds.flatMap(knownFormats))]

/** Rejects unless the command exits with 0. */
const snapshot = (...words: string[]) =>
  promisify(execFile)(process.execPath, [entryPoint, 'snapshot', ...words])

test.each(versions)('a continuous backup of version %i is restored whole', async (version) => {
  await using folder = await temporaryFolder('upgrade')
  const [archive, dataDirectory] = [`${folder.path}/archive`, `${folder.path}/data`]
  unpackFixture(`archive-${version}`, 'level', archive)
  const { revision, contents } = readExpected(`archive-${version}`, 'level')
  // The restore starts from the newest base, and the verification from the oldest.
  await Promise.all([snapshot('list', archive, '--verify'), restoreArchive(archive, dataDirectory)])
  await using member = await startMember({ engine: 'level', dataDirectory })
  using client = new FixtureClient(member.endpoint)
  expect(await readArchivedContents(client, revision)).toEqual(contents)
})

// 0.5.0 wrote "good" and "mistake" to the key, was restored to revision 2, and wrote "repaired".
test('an archive of 0.5.0 with a restore in its history is restored with --timeline', async () => {
  await using folder = await temporaryFolder('upgrade')
  const archive = `${folder.path}/archive`
  unpackFixture('archive-restored', 'level', archive)
  const target = await openTarget(archive)
  const { timelines } = await readCatalogue(target)
  expect(timelines).toHaveLength(2)
  const dataDirectory = `${folder.path}/data`
  await expect(restoreArchive(archive, dataDirectory)).rejects.toThrow('--timeline')
  await restoreArchive(archive, dataDirectory, { timeline: timelines[1].id })
  await using member = await startMember({
    engine: 'level',
    dataDirectory,
  })
  using client = new FixtureClient(member.endpoint)
  const { kvs } = await client.send(KvService.range, { key: Buffer.from('key') })
  expect(Buffer.from(kvs[0].value).toString()).toBe('repaired')
})

test.each(knownFormats('archiveEncryption'))(
  'an encrypted backup of version %i needs its key',
  async (version) => {
    await using folder = await temporaryFolder('upgrade')
    unpackFixture(`archive-encrypted-${version}`, 'level', folder.path)
    const line = `export key --from ${folder.path}/archive`
    expect((await runLine(line, {})).err).toContain('is encrypted')
    const exported = await runLine(`${line} --backup-key-file ${folder.path}/backup.key`, {})
    expect(exported).toMatchObject({ code: 0, out: expect.stringContaining('hunter2') })
  },
)
