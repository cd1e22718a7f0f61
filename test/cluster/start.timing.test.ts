import { expect, test } from 'vitest'
import { ClusterProcesses } from '../support/cluster-processes.js'
import { engineNames } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'

test.each(engineNames)('three members with engine %s are ready within 3 s', async (engine) => {
  await using folder = await temporaryFolder('start')
  const startedMs = performance.now()
  await using _cluster = await ClusterProcesses.start({ engine, folder: folder.path })
  expect(performance.now() - startedMs).toBeLessThan(3000)
})
