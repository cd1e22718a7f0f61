import { expect, test } from 'vitest'
import { createMetastore } from '../support/embedded-server.js'
import { bytes } from '../support/requests.js'
import { restoreArchive } from '../support/restore-archive.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { unpackFixture } from './fixture.js'

async function run(line: string): Promise<void> {
  expect(await runLine(line, {})).toMatchObject({ code: 0 })
}

/** Each fills the data directory `new`, except for the first. */
const sources: Record<string, (folder: string) => Promise<unknown>> = {
  'a data directory': async () => {},
  'a restored snapshot': (folder) =>
    run(`snapshot restore ${folder}/saved.db --data-dir ${folder}/new`),
  'a restored snapshot with its original revision': (folder) =>
    run(`snapshot restore ${folder}/saved.db --data-dir ${folder}/new --bump-revision 0`),
  'a continuous backup': (folder) => restoreArchive(`${folder}/archive`, `${folder}/new`),
}

const cases = Object.entries(sources).flatMap(([name, prepare]) =>
  [1, 2].map((version) => [name, version, prepare] as const),
)

test.each(cases)('%s has its rules of version %i', async (name, version, prepare) => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture(`rules-${version}`, 'level', folder.path)
  await prepare(folder.path)
  const dataDirectory = `${folder.path}/${name === 'a data directory' ? 'data' : 'new'}`
  await using server = await createMetastore({ dataDirectory, engine: 'level' })
  const put = (key: string, value: string) =>
    server.store.put({ key: bytes(key), value: bytes(value) })
  await expect(put('shop/discount', '500')).rejects.toMatchObject({ code: 'schema-violation' })
  expect(`${(await server.store.range({ key: bytes('shop/discount') })).kvs[0].value}`).toBe('30')
  await put('shop/discount', '40')
  const [reference] = await Promise.allSettled([put('shop/discount', `\${DISCOUNT}`)])
  expect(reference.status).toBe(version === 2 ? 'fulfilled' : 'rejected')
  await expect(put('data/a', 'x'.repeat(100))).rejects.toMatchObject({
    code: 'prefix-quota-exceeded',
  })
  const quotas = await runLine('quota list', { ETCDCTL_ENDPOINTS: server.endpoints[0] })
  expect(quotas.out).toMatch(/data\/.* 600 B/)
})

test('a replay of rule changes, approvals and rejections ends as the cluster did', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('rules-1', 'level', folder.path)
  await run(`snapshot list ${folder.path}/archive --verify`)
})

test("0.11.0's lax schema validates as it did, also as an option, and status names it", async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('lax-schema', 'level', folder.path)
  const properties = { url: { format: 'uri' }, n: { type: 'integer', max: 5 } }
  const start = (schema: object) =>
    createMetastore({
      dataDirectory: `${folder.path}/data`,
      engine: 'level',
      schemas: { 'p/': schema },
    })
  await expect(start({ properties, title: 'changed' })).rejects.toThrow('unknown keyword "max"')
  await using server = await start({ properties })
  await server.client.put('p/n', '9')
  await server.client.put('p/url', 'http://db:port')
  await expect(server.client.put('p/n', 'x')).rejects.toThrow('must be integer')
  await expect(server.client.put('p/url', 'no scheme')).rejects.toThrow('uri')
  await waitFor('the review', async () => server.replicatedStore.rules.laxSchemas().length > 0)
  const { out } = await runLine('status --json', { ETCDCTL_ENDPOINTS: server.endpoints[0] })
  expect(out).toContain('schema-not-enforced')
  expect(out).toContain('the schema of \\"p/\\" would be rejected')
})

test('a stored schema keeps its exact formats', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('exact-formats-1', 'level', folder.path)
  const dataDirectory = `${folder.path}/data`
  await using server = await createMetastore({ dataDirectory, engine: 'level' })
  await server.client.put('p/url', 'http://db:5432')
  await expect(server.client.put('p/url', 'http://db:port')).rejects.toThrow('uri')
})
