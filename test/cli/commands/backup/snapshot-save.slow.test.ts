import { mkdir, readdir } from 'node:fs/promises'
import { expect, test, vi } from 'vitest'
import { MetastoreCluster } from '../../../../src/index.js'
import { AlarmAction, AlarmType } from '../../../../src/wire/index.js'
import { collect } from '../../../store/backup/memory-file.js'
import { Authority, writeIdentity } from '../../../support/certificates.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { bytes } from '../../../support/requests.js'
import { interruptedSnapshotCommand, snapshotCommand } from '../../../support/snapshot-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'

test('only root can save a snapshot over TLS with authentication enabled', async () => {
  await using folder = await temporaryFolder('save')
  const authority = await Authority.create()
  const root = writeIdentity(folder.path, 'root', authority.identity)
  const own = writeIdentity(folder.path, 'server', await authority.issue())
  const users = { root: { password: 'a:b' }, ann: { password: 'hers' } }
  await using server = await createMetastore({
    tls: { certFile: own.cert, keyFile: own.key },
    auth: { users, bcryptCost: 4 },
  })
  // More than a server sends before it waits for the client.
  for (let index = 0; index < 8; index++) {
    await server.store.put({ key: bytes(`k${index}`), value: Buffer.alloc(1_000_000, 'v') })
  }
  const backups = `${folder.path}/backups`
  await mkdir(backups)
  const flags = ['--endpoints', server.endpoints.join(), '--cacert', root.cert]
  const save = (...more: string[]) =>
    snapshotCommand('save', `${backups}/saved.db`, ...flags, ...more)
  expect(await save('--user', 'ann:hers')).toEqual([1, expect.stringContaining('permission')])
  expect(await readdir(backups)).toEqual([])
  const [code, printed] = await save('--user', 'root:a:b')
  expect([code, printed]).toEqual([0, expect.stringContaining('with 8 changes and 0 leases')])
  expect(printed).toMatch(/\r[1-9]\d% of 7\.\d MiB.*\r100% of 7\.\d MiB/s)
  const [, status] = await snapshotCommand('status', `${backups}/saved.db`)
  expect(status).toMatch(/changes: 8\n.*users: 2\n.*checksum: valid/s)
})

test('a member without a quorum is passed over, and saved only with --allow-stale', async () => {
  await using folder = await temporaryFolder('save')
  await using cluster = await MetastoreCluster.create()
  const [a, b] = [cluster.member('a'), cluster.member('b')]
  await a.client.put('k', 'old')
  cluster.partition(['a'], ['b', 'c'])
  const others = [b, cluster.member('c')]
  await waitFor('a new leader', () =>
    others.some(({ store }) => store.getRaftStatus().state === 'leader'),
  )
  await b.client.put('k', 'new')
  const save = (members: (typeof a)[], ...more: string[]) =>
    snapshotCommand(
      'save',
      `${folder.path}/saved.db`,
      '--endpoints',
      members.flatMap(({ endpoints }) => endpoints).join(),
      '--command-timeout=2s',
      ...more,
    )

  expect(await save([a])).toEqual([1, expect.stringContaining('add --allow-stale')])
  expect(await readdir(folder.path)).toEqual([])
  for (const more of [[], ['--allow-stale']]) {
    const [code, printed] = await save([a, b], ...more)
    expect([code, printed]).toEqual([0, expect.stringContaining('saved revision 3')])
    expect(printed).not.toContain('may miss')
  }
  const stale = expect.stringMatching(/may miss acknowledged writes.*saved revision 2/s)
  expect(await save([a], '--allow-stale')).toEqual([0, stale])
  const embedded = a.store.snapshot({ allowStale: true })
  expect(await collect(embedded)).not.toEqual([])
})

test('a learner that is current, and a member under NOSPACE, need no --allow-stale', async () => {
  await using folder = await temporaryFolder('save')
  await using server = await createMetastore()
  const save = () =>
    snapshotCommand('save', `${folder.path}/saved.db`, '--endpoints', server.endpoints.join())
  await server.store.alarm({ action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberId: 1n })
  expect(await save()).toEqual([0, expect.stringContaining('saved revision 1')])
  // Embedded servers cannot join as learners, so this one poses as a learner.
  const { replicatedStore } = server
  const status = { ...replicatedStore.getRaftStatus(), state: 'learner' as const }
  vi.spyOn(replicatedStore, 'getRaftStatus').mockReturnValue(status)
  expect(await save()).toEqual([0, expect.stringContaining('saved revision 1')])
})

test('a missing directory is named, also in a dry run', async () => {
  await using folder = await temporaryFolder('save')
  await using server = await createMetastore()
  const words = ['save', `${folder.path}/new/saved.db`, `--endpoints=${server.endpoints[0]}`]
  const failed = [1, expect.stringContaining(`there is no directory "${folder.path}/new"`)]
  expect(await snapshotCommand(...words)).toEqual(failed)
  expect(await snapshotCommand(...words, '--dry-run')).toEqual(failed)
  await mkdir(`${folder.path}/new`)
  expect(await snapshotCommand(...words)).toEqual([0, expect.stringContaining('saved')])
})

test('a signal cancels the save and leaves no file', async () => {
  await using folder = await temporaryFolder('save')
  await using server = await createMetastore()
  const [code, printed] = await interruptedSnapshotCommand(
    (name, listener) => name === 'SIGTERM' && listener(),
    'save',
    `${folder.path}/saved.db`,
    '--endpoints',
    server.endpoints.join(),
  )
  expect([code, printed]).toEqual([1, 'metastore: interrupted by SIGTERM\n'])
  expect(await readdir(folder.path)).toEqual([])
})

test.each([
  [[], 'missing file name'],
  [['a', 'b'], 'unexpected argument b'],
  [['a', '--cacert', '/nowhere'], '--cacert: ENOENT'],
  [['a', '--bump-revision', '1'], '--bump-revision'],
])('rejects save %j', async (words, problem) => {
  expect(await snapshotCommand('save', ...words)).toEqual([2, expect.stringContaining(problem)])
})
