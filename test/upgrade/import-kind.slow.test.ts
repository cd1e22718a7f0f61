import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { createMetastore } from '../support/embedded-server.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

test.each(['data', 'restored'])('%s tells imports, edits and older writes apart', async (name) => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('import-kind-1', 'level', folder.path)
  const dataDirectory = `${folder.path}/${name}`
  if (name === 'restored') {
    await runLine(`snapshot restore ${folder.path}/saved.db --data-dir ${dataDirectory}`, {})
  }
  await using server = await createMetastore({ dataDirectory, engine: 'level' })
  expect(await readFile(`${dataDirectory}/min-version`, 'utf8')).toContain('0.12.0')
  const env = { ETCDCTL_ENDPOINTS: server.endpoints.join() }
  const deploy = (flags: string, file: object) =>
    runLine(`import - --prefix a/ ${flags}`, env, JSON.stringify(file))
  const { out } = await deploy('--dry-run --json', { old: 2, edited: 2, imported: 2 })
  expect(JSON.parse(out)).toMatchObject({
    edits: [{ key: 'a/edited', reason: 'hot' }],
    possibleEdits: [{ key: 'a/old' }],
  })
  expect(await deploy('--keep-edits', { old: 2, imported: 2 })).toMatchObject({
    code: 0,
    out: expect.stringContaining('? a/old was last changed before imports were recorded'),
  })
})
