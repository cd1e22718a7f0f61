import { expect, test } from 'vitest'
import { checkStatuses } from './grpc-statuses.js'

const metrics = (succeeded: number, failed: number) => `
grpc_server_handled_total{grpc_code="OK",grpc_method="Put"} ${succeeded.toExponential()}
grpc_server_handled_total{grpc_code="Unavailable",grpc_method="Put"} ${failed}
`
const check = (after: string) => () =>
  checkStatuses(metrics(50, 5), after, { completed: 100, inFlight: 2 })

test('tolerates failures of the last requests in flight', () => {
  expect(check(metrics(150, 7))).not.toThrow()
})

test('rejects more failures than that', () => {
  expect(check(metrics(150, 8))).toThrow('3 failures')
})

test('rejects responses that the server did not count as successes', () => {
  expect(check(metrics(149, 5))).toThrow('99 successes')
})
