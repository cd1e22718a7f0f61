import { join } from 'node:path'
import { test } from 'vitest'
import { expectSafeDeploys } from '../cli/commands/run/rolling-service.js'
import { createMetastore } from '../support/embedded-server.js'
import { builtRelease } from './released-builds.js'

test.each([
  [1, '0.8.0', '2896b61'],
  [3, '0.8.0', '2896b61'],
  [2, '0.9.0', '9af2316'],
])('%i instances of %s take turns with the others', async (count, _version, commit) => {
  const main = join(await builtRelease(commit), 'dist', 'main.js')
  await using server = await createMetastore()
  await expectSafeDeploys(server.endpoints[0], Array(count).fill(main))
})
