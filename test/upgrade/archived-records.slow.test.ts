import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { decodeLineage } from '../../src/topics/controller/metadata/lineage.js'
import { startMember } from '../support/member-process.js'
import { restoreArchive } from '../support/restore-archive.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { outputOf } from './archived-records.js'
import { unpackFixture } from './fixture.js'

const fixture = 'archived-records-1'

// The last two records are from a second epoch, which counts only if the lineage names it.
test('recorded record segments verify, and restore along a recorded lineage', async () => {
  await using folder = await temporaryFolder('upgrade')
  const [archive, dataDirectory] = [`${folder.path}/archive`, `${folder.path}/data`]
  unpackFixture(fixture, 'level', archive)
  await outputOf(`snapshot list ${archive} --verify`)
  // The votes of `snapshot restore --from` are still there. They name a point before the last record.
  expect(readdirSync(`${archive}/restores`)).toContainEqual(
    expect.stringMatching(/^[\da-f]{16}-1-/),
  )
  await restoreArchive(archive, dataDirectory)
  await using member = await startMember({ engine: 'level', dataDirectory })
  expect(await outputOf(`topic read orders --endpoints=${member.endpoint}`)).toBe(
    'first\nsecond\nthird\n',
  )
})

test('a lineage of format 1 keeps every field of its hold', () => {
  const lineageWith = (id: string | bigint) => ({
    epochs: [{ id: 'origin', offset: 7, term: 2, isComplete: true }],
    hold: {
      replicas: [id],
      hosts: [{ id, name: 'a' }],
      term: 3,
      revision: 9,
      untilMs: 1000,
      isRestored: true,
      namedEnd: { endOffset: 7, lastMs: 900 },
      isAccepted: true,
    },
  })
  const stored = JSON.stringify({ format: 1, ...lineageWith('00000000000000ff') })
  expect(decodeLineage(Buffer.from(stored))).toMatchObject(lineageWith(255n))
})
