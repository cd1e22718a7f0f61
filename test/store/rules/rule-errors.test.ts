import { expect, test } from 'vitest'
import { abridge } from '../../../src/base/encoding/quoting.js'
import { violationError } from '../../../src/store/rules/rule-errors.js'

function messageOf(keys: readonly string[], count = keys.length, prefix = 'p/'): string {
  const violations = keys.map((key) => ({ key, message: `${key} is bad` }))
  const mayRead = (key: string | undefined) => key !== 'hidden'
  return violationError({ prefix, verdict: { violations, count }, isStored: false, mayRead })
    .message
}

test('hidden and unlisted violations are only counted', () => {
  expect(messageOf(['a', 'hidden', 'b\n', 'hidden'], 7)).toBe(
    'the settings would not match the schema of "p/": a is bad; b\\n is bad; 2 violations in keys that you may not read; and 3 more',
  )
})

test.each([60, 5000])('with keys of %i characters, the transport truncates nothing', (length) => {
  const keys = ['hidden', 'hidden', ...Array(18).fill('é'.repeat(length))]
  const message = messageOf(keys, 1_000_000, 'p'.repeat(1024))
  expect(abridge(message)).toBe(message)
  const listed = message.split(' is bad').length - 1
  expect(listed).toBeGreaterThan(0)
  expect(message).toContain(`; and ${1_000_000 - 2 - listed} more`)
})
