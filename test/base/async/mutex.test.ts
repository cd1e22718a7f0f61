import { expect, test } from 'vitest'
import { Mutex } from '../../../src/base/async/mutex.js'

test('tasks run one at a time, and a failure affects only its caller', async () => {
  const mutex = new Mutex()
  const steps: string[] = []
  const failing = mutex.run(async () => {
    await Promise.resolve()
    steps.push('first')
    throw new Error('failed')
  })
  const idle = mutex.idle
  const next = mutex.run(() => steps.push('second'))
  expect(steps).toEqual([])
  await expect(failing).rejects.toThrow('failed')
  await expect(idle).resolves.toBeUndefined()
  expect(await next).toBe(2)
  expect(steps).toEqual(['first', 'second'])
})
