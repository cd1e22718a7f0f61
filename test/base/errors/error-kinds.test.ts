import { expect, test } from 'vitest'
import { errorCatalogue } from '../../../src/base/errors/error-catalogue.js'
import { isTemporary, isUnavailable } from '../../../src/base/errors/error-kinds.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'

test('a single request retries exactly the errors with status Unavailable', () => {
  for (const [code, { status }] of Object.entries(errorCatalogue)) {
    const error = new MetastoreError(code as never)
    expect(isUnavailable(error), code).toBe(status === 'Unavailable')
  }
})

test.each([
  ['no-leader', 'none', true],
  ['too-many-requests', 'none', true],
  ['deadline-exceeded', 'none', true],
  ['client-closed', 'none', false],
  ['permission-denied', 'password', false],
  ['login-failed', 'password', false],
  ['invalid-auth-token', 'password', true],
  ['user-name-empty', 'password', true],
  ['auth-revision-old', 'certificate', true],
  ['user-name-empty', 'certificate', false],
  ['auth-revision-old', 'token', false],
  ['invalid-auth-token', 'token', false],
] as const)('%s with credentials %s is temporary: %s', (code, credentials, expected) => {
  expect(isTemporary(new MetastoreError(code), credentials)).toBe(expected)
})

test('an error of another type is final', () => {
  expect(isTemporary(new TypeError('bad'))).toBe(false)
})
