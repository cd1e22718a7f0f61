import { expect, test } from 'vitest'
import { isSteady, steadyRate } from './steady-rate.js'

test.each([
  { name: 'too few slices', rates: [100, 100, 100, 100, 100], steady: false },
  { name: 'noise around one level', rates: [90, 110, 100, 112, 88, 103], steady: true },
  { name: 'a rise of 2% per slice', rates: [100, 102, 104, 106, 108, 110], steady: false },
  { name: 'a falling rate', rates: [100, 100, 100, 90, 90, 90], steady: false },
  { name: 'a plateau after a rise', rates: [10, 50, 99, 99, 99, 99, 99, 99], steady: true },
  { name: 'a stalled server', rates: [0, 0, 0, 0, 0, 0], steady: false },
])('$name: steady is $steady', ({ rates, steady }) => {
  expect(isSteady(rates)).toBe(steady)
})

function measure(maxWarmUpSeconds: number, rates: number[]) {
  const time = { warmUpSeconds: 0, measureSeconds: 2, maxWarmUpSeconds }
  return steadyRate(time, async () => ({ figure: rates.shift() ?? Number.NaN }))
}

test('measures as soon as the rate is steady', async () => {
  expect(await measure(20, [1, 9, 9, 9, 9, 9, 9, 10])).toEqual({ figure: 10 })
})

test('marks a result whose warm-up reached its limit', async () => {
  expect(await measure(7, [1, 2, 3, 4, 5, 6, 7, 8])).toEqual({ figure: 8, unsteady: true })
})

test('a limit of 0 skips the warm-up', async () => {
  expect(await measure(0, [1])).toEqual({ figure: 1 })
})
