import { expect, test } from 'vitest'
import { CleanupStack } from '../../src/member/startup.js'

function stackNoting(notes: string[]): CleanupStack {
  const stack = new CleanupStack()
  stack.defer(() => void notes.push('first'))
  stack.defer(() => Promise.reject(new Error('second failed')))
  stack.defer(() => {
    notes.push('third')
    throw new Error('third failed')
  })
  return stack
}

test('everything is closed in reverse order, and the first error is thrown', async () => {
  const notes: string[] = []
  await expect(stackNoting(notes).close()).rejects.toThrow('third failed')
  expect(notes).toEqual(['third', 'first'])
})

test('closing twice runs each step once', async () => {
  const notes: string[] = []
  const stack = stackNoting(notes)
  const outcomes = await Promise.allSettled([stack.close(), stack.close()])
  expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'rejected'])
  expect(notes).toEqual(['third', 'first'])
})
