import { expect, test } from 'vitest'
import { Semaphore } from '../../../src/base/async/semaphore.js'

test('a failed task passes its slot to the task that has waited longest', async () => {
  const semaphore = new Semaphore(1)
  const started: string[] = []
  const start = (name: string) => semaphore.run(async () => void started.push(name))
  const failure = Promise.reject(new Error('failed'))
  const failing = semaphore.run(() => failure)
  const waiting = start('waiting')
  // Arrives after the slot is released, but before the waiting task resumes.
  const late = failure.catch(() => start('late'))
  expect([semaphore.isFull, started]).toEqual([true, []])
  await Promise.all([expect(failing).rejects.toThrow('failed'), waiting, late])
  expect([semaphore.isFull, started]).toEqual([false, ['waiting', 'late']])
})
