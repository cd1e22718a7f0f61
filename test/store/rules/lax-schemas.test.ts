import { expect, test, vi } from 'vitest'
import { pause } from '../../../src/base/time/clock.js'
import { laxSchemaProblems } from '../../../src/domain/problems/lax-schemas.js'
import { bytes } from '../../support/requests.js'
import { put, setSchema, startWithRules } from './rules-cluster.js'

const lax = { properties: { n: { type: 'integer', max: 5 } } }

test('a schema from an earlier release keeps working, and is named until it is corrected', async () => {
  await using started = await startWithRules(3)
  const { cluster, leader, wait, checkerOf } = started
  const store = await cluster.follower()
  await expect(wait(setSchema(store, 'p/', lax))).rejects.toMatchObject({ code: 'invalid-rule' })
  // The leader stands in for a release without the check.
  const earlier = checkerOf(leader)
  const check = earlier.check.bind(earlier)
  vi.spyOn(earlier, 'check').mockImplementation((request) => check({ ...request, isNew: false }))
  await wait(setSchema(leader, 'p/', lax))
  await wait(setSchema(store, 'q/', {}))
  await wait(put(store, 'p/n', '9'))
  await expect(wait(put(store, 'p/n', 'x'))).rejects.toThrow('must be integer')
  await wait(pause(cluster.clock, 11_000))
  expect(laxSchemaProblems(store.rules.laxSchemas())).toMatchObject([
    { id: 'schema-not-enforced', detail: expect.stringContaining('"p/"') },
  ])
  const { checks } = checkerOf(store)
  await wait(pause(cluster.clock, 11_000))
  expect(store.rules.laxSchemas()).toEqual([bytes('p/')])
  expect(checkerOf(store).checks).toBe(checks)
  await wait(setSchema(store, 'p/', { properties: { n: { maximum: 9 } } }))
  expect(store.rules.laxSchemas()).toEqual([])
})
