import { expect, test, vi } from 'vitest'
import { openTarget } from '../../../../src/archive/target/index.js'
import { ArchivedState } from '../../../archive/archived-state.js'
import { fail, mockServer, type Respond } from '../../../s3/mock-server.js'
import { operation } from '../../../store/mvcc/state-harness.js'
import { snapshotCommand } from '../../../support/snapshot-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

const serve =
  (bytes: Buffer): Respond =>
  (response, request) =>
    request.url?.includes('.records')
      ? fail(404, 'NoSuchKey')(response, request)
      : response.writeHead(200, { ETag: '"1"', 'Content-Length': bytes.length }).end(bytes)

test('only an object that etcd saved is copied to TMPDIR', async () => {
  await using folder = await temporaryFolder('objects')
  const target = await openTarget(`${folder.path}/archive`)
  const cluster = await ArchivedState.open(target)
  await cluster.apply(operation.put('k', 'x'.repeat(2 ** 20), 0n))
  const own = await target.get(await cluster.base())
  const restore = (name: string) =>
    snapshotCommand('restore', 's3://bucket/a.db', `--data-dir=${folder.path}/${name}`)
  const restored = [0, expect.stringContaining('restored 1 change')]
  vi.stubEnv('TMPDIR', `${folder.path}/missing`)
  await mockServer(serve(own))
  expect(await restore('own')).toEqual(restored)

  await mockServer(serve(own), serve(own), fail(403, 'AccessDenied'))
  const [code, printed] = await restore('denied')
  expect([code, printed.match(/a\.db|access denied/g)]).toEqual([1, ['a.db', 'access denied']])

  // Without its checksum, and without the `confState` that identifies metastore.
  const foreign = Buffer.from(own.subarray(0, -32))
  foreign.write(' ', foreign.indexOf('"learners"'))
  await mockServer(serve(foreign))
  expect((await restore('etcd'))[1]).toContain('set TMPDIR')
  vi.stubEnv('TMPDIR', folder.path)
  expect(await restore('etcd')).toEqual(restored)
})
