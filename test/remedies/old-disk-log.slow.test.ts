// What the server program logs while its member is behind the backup.

import { expect, test } from 'vitest'
import { readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { createCluster } from '../support/init-cluster.js'
import { entryPoint } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { waitFor } from '../support/wait-for.js'

const ready = 'ready to serve client requests'

test('a member that is behind its backup is ready only once it has caught up', async () => {
  const cluster = await createCluster(['a', 'b', 'c'], {})
  const [, { store }] = await Promise.all(
    ['a', 'b', 'c'].map((name) => cluster.start(name, '--backup-every=1s')),
  )
  await cluster.stop('a')
  const { header } = await store.put({ key: Buffer.from('key'), value: Buffer.from('later') })
  const target = await openTarget(cluster.backupUrl, { keyFile: cluster.path('admin/backup.key') })
  await waitFor('a backup of the write', async () =>
    (await readCatalogue(target)).timelines
      .flatMap(({ periods }) => periods.flatMap(({ bases }) => bases))
      .some(({ position }) => position.revision >= header.revision),
  )
  await cluster.stop('b', 'c')
  const flags = [
    '--config-file',
    cluster.path('a/metastore.yaml'),
    '--wait-cluster-ready-timeout=1s',
  ]
  await using member = await StartedProcess.start({
    command: process.execPath,
    args: [entryPoint, ...flags],
    readyText: 'waiting for a member that has the latest writes',
  })
  expect(member.output).not.toContain(ready)
  await Promise.all(['b', 'c'].map((name) => cluster.start(name)))
  await waitFor('the ready line', () => member.output.includes(ready))
})
