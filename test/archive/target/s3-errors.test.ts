import { expect, test } from 'vitest'
import { describeS3Failure } from '../../../src/archive/target/s3-errors.js'

const response = (httpStatusCode: number, name = 'Unknown') => ({
  name,
  $metadata: { httpStatusCode },
})

test.each([
  [response(301, 'PermanentRedirect'), 'backup-failed', /set AWS_REGION.*\(HTTP 301 Permanent/],
  [response(403, 'RequestTimeTooSkewed'), 'backup-denied', /clock is wrong/],
  [response(401), 'backup-denied', /^access denied \(HTTP 401\)$/],
  [response(408), 'backup-unreachable', /unavailable/],
  [response(429), 'backup-unreachable', /unavailable/],
  [response(501, 'NotImplemented'), 'backup-failed', /rejected \(HTTP 501 NotImplemented\)$/],
  [response(200), 'backup-failed', /response is not valid/],
  [{ code: 'ECONNREFUSED' }, 'backup-unreachable', /^the connection failed \(ECONNREFUSED\)$/],
  [{ code: 'DEPTH_ZERO_SELF_SIGNED_CERT' }, 'backup-unreachable', /NODE_EXTRA_CA_CERTS/],
  [{ code: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE' }, 'backup-unreachable', /NODE_EXTRA_CA_CERTS/],
  [{ name: 'TimeoutError' }, 'backup-unreachable', /^the server stopped responding$/],
  [new Error('a message with a secret'), 'backup-failed', /^the request failed$/],
  [undefined, 'backup-failed', /^the request failed$/],
])('%j is %s: %s', (error, code, reason) => {
  expect(describeS3Failure(error)).toEqual({ code, reason: expect.stringMatching(reason) })
})
