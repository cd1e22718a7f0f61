import { expect, test } from 'vitest'
import { connect } from '../../src/client.js'
import { createMetastore } from '../support/embedded-server.js'
import { putOp } from '../support/requests.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const range = { key: 'k/', rangeEnd: 'k0' }
const base64 = (text: string) => Buffer.from(text).toString('base64')

test('a rollback of 12,000 keys reaches a watch and a live map as one revision', async () => {
  const count = 12_000
  const value = 'v'.repeat(400)
  const folder = await temporaryFolder('rollback')
  try {
    await using server = await createMetastore({ dataDirectory: folder.path, maxTxnOps: 1000 })
    for (let first = 0; first < count; first += 1000) {
      const success = Array.from({ length: 1000 }, (_, at) => putOp(`k/${first + at}`, value))
      await server.store.txn({ success })
    }
    const to = server.store.header().revision
    await server.store.deleteRange(range)
    await using client = connect(server.endpoints)
    await client.put('k/added', '')
    await using live = await client.live('k/')
    const changed = new Promise((resolve) => live.on('change', resolve))
    const changes = client.watch('k/')

    const { revision, ...summary } = await client.rollback('k/', { to, ifUnchangedSince: to + 2 })
    expect([revision, summary]).toMatchObject([to + 3, { recreated: count, deleted: 1 }])
    expect(await changed).toHaveLength(count + 1)
    expect([live.size, live.get('k/11999'), live.revision]).toEqual([count, value, revision])
    const revisions: number[] = []
    for await (const change of changes) if (revisions.push(change.revision) > count) break
    expect(new Set(revisions)).toEqual(new Set([revision]))
  } finally {
    await folder.remove()
  }
})

test('diff and rollback work in process and over JSON', async () => {
  await using server = await createMetastore({})
  const post = async (method: string, fields: object) => {
    const body = JSON.stringify({ key: base64('k/'), range_end: base64('k0'), ...fields })
    const url = `http://${server.endpoints[0]}/v3/metastore/history/${method}`
    return (await fetch(url, { method: 'POST', body })).json()
  }
  await server.store.put({ key: 'k/a', value: 'old' })
  await server.store.put({ key: 'k/a', value: 'new' })
  expect(await post('diff', { from_revision: 2 })).toMatchObject({
    diffs: [{ before: { value: base64('old') }, after: { value: base64('new') } }],
    to_revision: '3',
  })
  expect(await post('rollback', { target_revision: 2, if_unchanged_since: 2 })).toMatchObject({
    message: expect.stringContaining('a key changed at revision 3'),
  })
  expect(await post('rollback', { target_revision: 2 })).toMatchObject({ restored: '1' })

  const { history } = server.store
  expect((await history.diff({ ...range, fromRevision: 2 })).diffs).toEqual([])
  expect(await history.rollback({ ...range, targetRevision: 1 })).toMatchObject({ deleted: 1 })
})
