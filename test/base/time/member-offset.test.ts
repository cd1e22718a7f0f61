import { expect, test } from 'vitest'
import { offsetAmong } from '../../../src/base/time/member-offset.js'

test('members are spaced evenly by ID, including one that is not listed yet', () => {
  const members = [{ id: 90n }, { id: 7n }, { id: 8n }]
  expect([7n, 8n, 90n, 91n].map((id) => offsetAmong(members, id))).toEqual([0, 1 / 3, 2 / 3, 3 / 4])
})

test('a single member has no offset', () => {
  expect([offsetAmong([{ id: 7n }], 7n), offsetAmong([], 7n)]).toEqual([0, 0])
})
