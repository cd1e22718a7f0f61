import { expect, test } from 'vitest'
import { sendResults } from '../../../../src/api/grpc/services/append-results.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { nextTurn } from '../../../../src/base/time/timers.js'

function start(appends: Promise<{ baseOffset: number }>[]) {
  const responses: unknown[] = []
  const sink = { send: ({ results }) => responses.push(results) > 0, onDrain() {} }
  return { responses, done: sendResults(appends, sink) }
}

test('results that are known together share a response, and wait for no other', async () => {
  const slow = Promise.withResolvers<{ baseOffset: number }>()
  const full = Promise.reject(new MetastoreError('no-space', 'full'))
  const { responses, done } = start([slow.promise, Promise.resolve({ baseOffset: 4 }), full])
  await nextTurn()
  await nextTurn()
  expect(responses).toMatchObject([
    [
      { batch: 1, baseOffset: 4, errorCode: '' },
      { batch: 2, errorCode: 'no-space', errorMessage: 'full' },
    ],
  ])
  slow.resolve({ baseOffset: 9 })
  await done
  expect(responses.slice(1)).toMatchObject([[{ batch: 0, baseOffset: 9 }]])
})

test('an unexpected error fails the request only after every result', async () => {
  const later = nextTurn().then(() => ({ baseOffset: 1 }))
  const { responses, done } = start([Promise.reject(new TypeError('bug')), later])
  await expect(done).rejects.toThrow('bug')
  expect(responses.flat()).toMatchObject([{ errorCode: 'server-failed' }, { baseOffset: 1 }])
})
