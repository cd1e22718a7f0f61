import { expect, test } from 'vitest'
import { ExpiringClients } from '../../../src/domain/problems/client-certificates.js'
import { withoutHiddenNames } from '../../../src/domain/problems/hidden-names.js'
import { problem, problemKinds } from '../../../src/domain/problems/kinds.js'
import { heldProblems } from '../../../src/member/report/local-problems.js'

const reader = { user: 'ann', mayListTopics: false, mayListUsers: false }
const shown = (problems) => withoutHiddenNames(problems, reader).map(({ detail }) => detail)
const many = Array.from({ length: 300 }, (_, at) => `t${at >> 1}/${at % 2}`)

test.each([
  [['orders/4'], [], '1 partition: comparing and copying records'],
  [['1-9/0', '1-9/1', '1-9/12', 'and/3'], ['b', 'c'], '4 partitions: waiting for b, c'],
  [many, ['b'], '300 partitions: waiting for b'],
])('counts waiting partitions (%#)', (partitions, awaited, expected) => {
  expect(shown(heldProblems({ partitions, awaited }))).toEqual([expected])
})

test("names only the reader's own certificate", () => {
  const clients = new ExpiringClients()
  for (const name of ['ann', 'anna', 'ann" or bob']) {
    clients.record({ name, fromMs: 0, untilMs: 1, event: 'rejected' }, 2)
  }
  expect(shown(clients.problems(2))).toEqual([
    'the certificate of client "ann" has expired',
    'the certificate of a client has expired',
  ])
})

test('hides the error of a failed copy', () => {
  const failed = heldProblems({ partitions: ['a/0'], awaited: ['b'], failure: 'orders is full' })
  expect(failed[0].detail).toBe('a/0: waiting for b (orders is full)')
  expect(shown(failed)).toEqual(['1 partition: waiting for b'])
})

test('hides names however the detail is worded', () => {
  const [held] = heldProblems({ partitions: ['orders/0'], awaited: ['b'] })
  const reworded = { ...held, detail: 'held: orders/0' }
  expect(shown([reworded])).toEqual(['1 partition: waiting for b'])
  expect(shown([{ ...reworded, id: 'later-kind' }])).toEqual(['1 partition: waiting for b'])
})

test('shows the title of a problem that a peer sent without fields, if its kind has names', () => {
  const ids = ['partitions-waiting', 'client-certificate-expiring', 'disk-low'] as const
  expect(shown(ids.map((id) => problem(id, 'text')))).toEqual([
    problemKinds['partitions-waiting'].title,
    problemKinds['client-certificate-expiring'].title,
    'text',
  ])
})
