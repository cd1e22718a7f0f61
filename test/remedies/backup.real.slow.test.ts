import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { createCluster } from '../support/init-cluster.js'
import { runLine } from '../support/run-command.js'
import { waitFor } from '../support/wait-for.js'

test("the manual's commands restore a snapshot file as one cluster", async () => {
  const names = ['a', 'b', 'c']
  const cluster = await createCluster(names)
  await Promise.all(names.map((name) => cluster.start(name)))
  const file = cluster.path('backup.db')
  await waitFor('a write', async () => (await cluster.as('admin', 'put key saved')).includes('OK'))
  await cluster.as('admin', `snapshot save ${file}`)
  await cluster.stop(...names)
  const page = readFileSync(new URL('../../docs/operations/backup.md', import.meta.url), 'utf8')
  const [, restore] = /metastore (snapshot restore .*--config-file .*) &&/.exec(page)
  const [, startFlags] = /metastore --config-file \$name\/metastore.yaml (.*) &/.exec(page)
  for (const name of names) {
    cluster.wipe(name)
    const line = restore.replace('backup.db', file).replace('$name', cluster.path(name))
    expect(await runLine(line, {})).toMatchObject({ code: 0 })
  }
  await Promise.all(names.map((name) => cluster.start(name, ...startFlags.split(' '))))
  await waitFor('the key', async () => (await cluster.as('admin', 'get key')).includes('saved'))
  expect(JSON.parse(await cluster.as('admin', 'member list --json'))).toHaveLength(3)
}, 120_000)
