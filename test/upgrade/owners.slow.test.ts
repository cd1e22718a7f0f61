import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { asProgram } from '../../src/base/caller.js'
import { createMetastore } from '../support/embedded-server.js'
import { restoreArchive } from '../support/restore-archive.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

async function run(line: string): Promise<void> {
  expect(await runLine(line, {})).toMatchObject({ code: 0 })
}

/** Each fills the data directory `new`, except for the first. */
const sources: Record<string, (folder: string) => Promise<unknown>> = {
  'a data directory': async () => {},
  'a restored snapshot': (folder) =>
    run(`snapshot restore ${folder}/saved.db --data-dir ${folder}/new`),
  'a continuous backup': async (folder) => {
    await run(`snapshot list ${folder}/archive --verify`)
    await restoreArchive(`${folder}/archive`, `${folder}/new`)
  },
}

const binding = (value: string) => ({
  issuer: 'https://ci.example',
  claims: [{ name: 'repository_id', value }],
})

test.each(Object.entries(sources))('%s has its owners and bindings', async (name, prepare) => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('owners-1', 'level', folder.path)
  await prepare(folder.path)
  const dataDirectory = `${folder.path}/${name === 'a data directory' ? 'data' : 'new'}`
  await using server = await createMetastore({ dataDirectory, engine: 'level' })
  expect((await server.replicatedStore.auth.listUsers(asProgram)).users).toMatchObject([
    { name: 'a/ci', ownedPrefixes: [], ownerPrefix: 'a/', binding: binding('1') },
    { name: 'a/job', ownedPrefixes: ['a/x/'], ownerPrefix: 'a/', binding: binding('2') },
    { name: 'ann', ownedPrefixes: ['a/'], ownerPrefix: '' },
    { name: 'root' },
  ])
  expect(await readFile(`${dataDirectory}/min-version`, 'utf8')).toContain('0.12.0')
})
