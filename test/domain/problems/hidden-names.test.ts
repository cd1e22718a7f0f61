import { expect, test } from 'vitest'
import { ExpiringClients } from '../../../src/domain/problems/client-certificates.js'
import { withoutHiddenNames } from '../../../src/domain/problems/hidden-names.js'
import { problem } from '../../../src/domain/problems/kinds.js'
import { heldProblems } from '../../../src/member/report/local-problems.js'

const reader = { user: 'ann', mayListTopics: false, mayListUsers: false }
const shown = (problems) => withoutHiddenNames(problems, reader).map(({ detail }) => detail)
const many = Array.from({ length: 300 }, (_, at) => `t${at >> 1}/${at % 2}`)
const failed = (error) => `a copy that has failed (${error})`

test.each([
  [['orders/4'], [], '1 partition: comparing and copying records'],
  [['1-9/0', '1-9/1', '1-9/12', 'and/3'], ['b', 'c'], '4 partitions: waiting for b, c'],
  [many, ['b'], '300 partitions: waiting for b'],
  [
    ['orders/0'],
    [failed('no room (1 MiB):\norders'), failed('orders/0'), 'b'],
    '1 partition: waiting for a copy that has failed, b',
  ],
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

test('hides text in an unknown form, and leaves other problems alone', () => {
  const ids = ['partitions-waiting', 'client-certificate-expiring', 'disk-low'] as const
  expect(shown(ids.map((id) => problem(id, 'text')))).toEqual([
    'some partitions are waiting',
    'the certificate of a client is due for renewal',
    'text',
  ])
})
