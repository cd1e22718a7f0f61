import { expect, test } from 'vitest'
import { quotaChangeOf } from '../../../../src/cli/commands/rules/quota-flags.js'

test.each([
  ['1', 1],
  ['512B', 512],
  ['50MB', 50_000_000],
  ['50 mb', 50_000_000],
  ['4.35kB', 4350],
  ['1.5GiB', 1.5 * 2 ** 30],
  ['2TB', 2e12],
  ['9007199254740991', Number.MAX_SAFE_INTEGER],
])('--bytes %s', (bytes, expected) => {
  expect(quotaChangeOf({ bytes, writes: undefined })).toEqual({ bytes: expected })
})

test.each(['200', '200/s'])('--writes %s', (writes) => {
  expect(quotaChangeOf({ bytes: undefined, writes })).toEqual({ writesPerSecond: 200 })
})

test.each([
  [{}, 'missing a limit'],
  ...['', '-1', '1.5', '5M', '1e6', '5iB', '1,5MB'].map((bytes) => [{ bytes }, 'must be a size']),
  ...['', '0.5/s', '200/m', '-1'].map((writes) => [{ writes }, 'must be a whole number']),
  [{ bytes: '0', writes: '1' }, '--bytes: must be at least 1'],
  [{ bytes: '0.0001kB' }, '--bytes: must be at least 1'],
  [{ bytes: '1', writes: '0/s' }, '--writes: must be at least 1'],
  [{ bytes: '9008TB' }, 'must be at most'],
  [{ writes: '9007199254740992' }, 'must be at most'],
])('rejects %j', (flags, text) => {
  expect(() => quotaChangeOf(flags)).toThrow(text)
})
