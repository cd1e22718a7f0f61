import { test } from 'vitest'
import { createMetastore } from '../../../support/embedded-server.js'
import { expectSafeDeploys } from './rolling-service.js'

test('three of four programs answer throughout good and bad deploys', async () => {
  await using server = await createMetastore()
  await expectSafeDeploys(server.endpoints[0])
})
