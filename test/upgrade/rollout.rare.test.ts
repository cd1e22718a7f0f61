import { join } from 'node:path'
import { test } from 'vitest'
import { expectSafeDeploys } from '../cli/commands/run/rolling-service.js'
import { createMetastore } from '../support/embedded-server.js'
import { builtRelease } from './released-builds.js'

test.each([1, 3])('%i instances of 0.8.0 take turns with the others', async (count) => {
  const main = join(await builtRelease('2896b61'), 'dist', 'main.js')
  await using server = await createMetastore()
  await expectSafeDeploys(server.endpoints[0], Array(count).fill(main))
})
