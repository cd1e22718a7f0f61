import { createHook } from 'node:async_hooks'
import { expect, onTestFinished, test } from 'vitest'
import { SimulatedCluster } from '../simulated-cluster.js'
import { engineFlags, put, read } from './requests.js'

// Simulated time does not wait for real I/O, so any would make runs depend on the machine's speed.
test.each(engineFlags)('a member with %s restarts without using the real disk', async (engine) => {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags: [engine] })
  await put(cluster, 'a', 'key', 'value')
  cluster.kill('a')
  const stacks: string[] = []
  const hook = createHook({
    init(_id, type) {
      if (type.startsWith('FSREQ')) stacks.push(new Error().stack ?? '')
    },
  }).enable()
  onTestFinished(() => void hook.disable())
  await cluster.start('a')
  expect(await read(cluster, 'a', 'key')).toBe('value')
  // Earlier test files in this process may still be deleting their folders.
  expect(stacks.filter((stack) => /\/src\/(member|store|consensus|topics)\//.test(stack))).toEqual(
    [],
  )
})
