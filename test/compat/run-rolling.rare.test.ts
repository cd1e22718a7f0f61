import { test } from 'vitest'
import { expectSafeDeploys } from '../cli/commands/run/rolling-service.js'
import { startEtcd } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import './require-etcd.js'

test('with etcd, three of four programs answer throughout good and bad deploys', async () => {
  await using folder = await temporaryFolder('rolling')
  await using etcd = await startEtcd({ dataDirectory: `${folder.path}/etcd` })
  await expectSafeDeploys(etcd.endpoint)
})
