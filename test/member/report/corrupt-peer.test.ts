import { expect, test } from 'vitest'
import { AlarmAction, AlarmType } from '../../../src/wire/index.js'
import { serveHttp } from '../../api/http/http-member.js'
import { createMetastore } from '../../support/embedded-server.js'
import { bytes } from '../../support/requests.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const corruptId = 9n

test('a member stays healthy when a corrupt peer is stopped, and logs that writes are accepted', async () => {
  await using served = await serveHttp()
  const { store } = served.member
  const statuses = () =>
    Promise.all(['/health', '/readyz'].map(async (path) => (await served.get(path)).status))
  const lastAlarm = () => served.lines.findLast(({ fields }) => fields?.alarms)?.message
  await store.stopCorruptMember(corruptId)
  expect(await statuses()).toEqual([200, 200])
  expect(lastAlarm()).toBe('corrupt members are stopped; writes are still accepted')
  await store.alarm({ action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT })
  expect(await statuses()).toEqual([503, 503])
  expect(lastAlarm()).toBe('alarms are active; writes are rejected')
})

test('a backup taken during the alarm restores to a writable cluster', async () => {
  await using folder = await temporaryFolder('corrupt-peer')
  const [file, dataDirectory] = [`${folder.path}/snapshot.db`, `${folder.path}/data`]
  await using served = await serveHttp()
  await served.member.store.stopCorruptMember(corruptId)
  expect((await snapshotCommand('save', file, '--endpoints', served.url))[0]).toBe(0)
  expect((await snapshotCommand('restore', file, '--data-dir', dataDirectory))[0]).toBe(0)
  await using restored = await createMetastore({ dataDirectory })
  await restored.store.put({ key: bytes('k') })
  expect((await restored.store.alarm({})).alarms).toEqual([])
})
