import { EventEmitter } from 'node:events'
import { expect, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { expectSafeDeploys } from './rolling-service.js'

test('three of four programs answer throughout good and bad deploys', async () => {
  await using server = await createMetastore()
  await expectSafeDeploys(server.endpoints[0])
})

test('rolling warns without --ready', async () => {
  await using server = await createMetastore()
  await server.client.put('web/port', '1')
  let output = ''
  const sink = { write: (text) => (output += text), on: () => {} }
  const flags = '--prefix web/ --report live/ --on-change rolling --min-ready 1s'.split(' ')
  const fake = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', 'run', ...flags, '--', process.execPath, '-e', ''],
    env: { ETCDCTL_ENDPOINTS: server.endpoints[0] },
    stdout: sink,
    stderr: sink,
  })
  expect([await runCommand(fake), output]).toEqual([0, expect.stringContaining('without --ready')])
})
