import { expect, onTestFinished, test } from 'vitest'
import { workerChecker } from '../../src/schema/worker-checker.js'
import { FakeClock } from '../support/fake-clock.js'
import { checkOf } from './checks.js'

test('a check that runs out of memory fails alone', async () => {
  const checker = workerChecker(new FakeClock())
  onTestFinished(() => checker.close())
  const schema = { additionalProperties: { items: { allOf: Array(40).fill({ type: 'string' }) } } }
  const large = checkOf(schema, { a: JSON.stringify(Array(200_000).fill(0)) })
  await expect(checker.check(large)).rejects.toThrow('more than 256 MiB')
  expect(await checker.check(checkOf(schema))).toMatchObject({ count: 0 })
})
