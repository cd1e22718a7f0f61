import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { decodeLineage } from '../../src/topics/controller/metadata/lineage.js'
import { startMember } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { outputOf, restoreOneOfTwo } from './archived-records.js'
import { unpackFixture } from './fixture.js'

const fixture = 'archived-records-1'

// The last two records are from a second epoch, which counts only if the lineage names it.
test('recorded record segments verify, and restore along a recorded lineage', async () => {
  await using folder = await temporaryFolder('upgrade')
  const [archive, dataDirectory] = [`${folder.path}/archive`, `${folder.path}/data`]
  unpackFixture(fixture, 'level', archive)
  await outputOf(`snapshot list ${archive} --verify`)
  await outputOf(`snapshot restore --from ${archive} --data-dir ${dataDirectory}`)
  await using member = await startMember({ engine: 'level', dataDirectory })
  expect(await outputOf(`topic read orders --endpoints=${member.endpoint}`)).toBe(
    'first\nsecond\nthird\n',
  )
})

test('a recorded restore point leaves out the records that were archived later', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture(fixture, 'level', `${folder.path}/archive`)
  const restores = `${folder.path}/archive/restores`
  const name = readdirSync(restores).find((each) => /^[\da-f]{16}-1-[\da-f]+$/.test(each))
  const vote = JSON.parse(readFileSync(`${restores}/${name}`, 'utf8'))
  expect(vote.choice.records.format).toBe(1)
  // A restore point expires.
  writeFileSync(`${restores}/${name}`, JSON.stringify({ ...vote, writtenAtMs: Date.now() }))
  expect(JSON.parse(await restoreOneOfTwo(folder.path, 'b'))).toMatchObject({ records: 2 })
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
      isAccepted: true,
    },
  })
  const stored = JSON.stringify({ format: 1, ...lineageWith('00000000000000ff') })
  expect(decodeLineage(Buffer.from(stored))).toMatchObject(lineageWith(255n))
})
