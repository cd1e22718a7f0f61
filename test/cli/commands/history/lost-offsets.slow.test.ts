import { writeFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { applyUndo, previewUndo } from '../../../../src/ui/history/undo-store.js'
import { previewImport, runImport } from '../../../../src/ui/import-export/import-request.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

let server: Awaited<ReturnType<typeof createMetastore>>
let count = 0
const { signal } = new AbortController()

beforeAll(async () => {
  server = await createMetastore()
  await server.client.topics.create('orders', { partitions: 1 })
  await run('topic append orders first second')
})

afterAll(() => server[Symbol.asyncDispose]())

async function run(line, input?) {
  const { code, out, err } = await runLine(line, { ETCDCTL_ENDPOINTS: server.endpoints[0] }, input)
  expect(code, err).toBe(0)
  return out
}

const ui = {
  headers: {},
  asImport: () => ({ ...ui, headers: { 'grpc-metadata-metastore-kind': 'import' } }),
  async call(path, request) {
    const init = { method: 'POST', headers: this.headers, body: JSON.stringify(request) }
    return (await fetch(`http://${server.endpoints[0]}/v3/${path}`, init)).json()
  },
}

const remedies = {
  undo: ({ revision }) => run(`undo ${revision} --yes`),
  rollback: ({ prefix, revision }) => run(`rollback ${prefix} --to ${revision - 1} --yes`),
  import: ({ dump }) => run('import -', dump),
  async 'import --prune --schema'({ dump }) {
    await using folder = await temporaryFolder('schema')
    const schema = { type: 'object', properties: { size: {} }, additionalProperties: false }
    writeFileSync(`${folder.path}/schema.json`, JSON.stringify(schema))
    await run(`import - --prune --schema ${folder.path}/schema.json`, dump)
  },
  "the web UI's undo": async ({ revision }) =>
    applyUndo(ui, (await previewUndo(ui, revision, signal)).plan),
  async "the web UI's import"({ prefix, dump }) {
    const request = { file: new File([dump], 'export.json'), prune: true }
    await runImport(ui, await previewImport(ui, request, signal), signal, () => {})
    expect(await run(`history ${prefix}size --limit 1`)).toContain('  import  ')
  },
}

test.each(Object.entries(remedies))(
  '%s restores only the absent offsets of an existing topic',
  async (_, remedy) => {
    const prefix = `shop${++count}/`
    const shop = server.client.namespace(prefix)
    async function next(name, start) {
      const consumer = shop.topics.consumer('orders', { name, autoCommit: true, start })
      for await (const record of consumer) {
        await consumer.commit(record)
        return record.value
      }
    }
    await next('absent', 'earliest')
    const saved = await shop.get('__consumers/orders/absent')
    const edited = (fields) => JSON.stringify({ ...JSON.parse(saved), ...fields })
    await shop.put('__consumers/orders/existing', saved)
    await shop.put('__consumers/orders/recreated', edited({ topicId: 1 }))
    await shop.put('__consumers/gone/c', saved)
    await shop.put('size', '1')
    const dump = await run(`export ${prefix}`)
    const { revision } = JSON.parse(await run(`del ${prefix} --prefix --json`))
    const newer = edited({ offsets: { 0: 2 } })
    await shop.put('__consumers/orders/existing', newer)

    await remedy({ prefix, revision, dump })
    expect((await run(`get ${prefix} --prefix`)).replaceAll(prefix, '').trim().split('\n')).toEqual(
      ['__consumers/orders/absent', saved, '__consumers/orders/existing', newer, 'size', '1'],
    )
    expect(await next('absent', 'latest')).toBe('second')
  },
)

test('undo says how to rewind a consumer that has restarted since, and repairs overwritten offsets', async () => {
  const key = '__consumers/orders/restarted'
  const consumer = server.client.topics.consumer('orders', {
    name: 'restarted',
    autoCommit: true,
    start: 'earliest',
  })
  for await (const record of consumer) {
    await consumer.commit(record)
    break
  }
  const saved = await server.client.get(key)
  const { revision } = JSON.parse(await run(`del ${key} --json`))
  await server.client.put(key, JSON.stringify({ ...JSON.parse(saved), offsets: { 0: 2 } }))
  const undo = `undo ${revision} --yes`
  const { err } = await runLine(undo, { ETCDCTL_ENDPOINTS: server.endpoints[0] })
  expect(err).toContain('delete its key and run this command again')
  await run(`del ${key}`)
  await run(undo)
  expect(await server.client.get(key)).toBe(saved)

  await run(`undo ${JSON.parse(await run(`put ${key} junk --json`)).revision} --yes`)
  expect(await server.client.get(key)).toBe(saved)
})
