import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { knownFormats } from '../../src/base/formats.js'
import { entryPoint, startMember } from '../support/member-process.js'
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
  const flags = ['--data-dir', dataDirectory, '--engine', 'level', '--bump-revision', '0']
  // The restore starts from the newest base, and the verification from the oldest.
  await Promise.all([
    snapshot('list', archive, '--verify'),
    snapshot('restore', '--from', archive, ...flags),
  ])
  await using member = await startMember({ engine: 'level', dataDirectory })
  using client = new FixtureClient(member.endpoint)
  expect(await readArchivedContents(client, revision)).toEqual(contents)
})
