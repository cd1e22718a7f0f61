import { expect, test } from 'vitest'
import { backoffMs } from '../../../src/base/time/backoff.js'

const backoff = { firstMs: 20, maxMs: 100 }
const retries = [0, 1, 2, 3, 5000]

test('the longest delay doubles up to the limit', () => {
  const random = { below: () => 0 }
  expect(retries.map((n) => backoffMs(backoff, n, random))).toEqual([20, 40, 80, 100, 100])
})

test('jitter takes off at most half', () => {
  const random = { below: (bound: number) => bound - 1 }
  expect(retries.map((n) => backoffMs(backoff, n, random))).toEqual([10, 20, 40, 50, 50])
})
