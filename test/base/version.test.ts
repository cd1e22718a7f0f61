import { expect, test } from 'vitest'
import manifest from '../../package.json' with { type: 'json' }
import { isOlder, metastoreVersion, minorVersionOf } from '../../src/base/version.js'

test('the compiled-in version matches package.json', () => {
  expect(metastoreVersion).toBe(manifest.version)
})

test('versions are compared numerically by component', () => {
  const ascending = [
    'unknown',
    '0.1.0',
    '0.1.9',
    '0.1.10',
    '0.9.0',
    '0.10.0',
    '1.0.0',
    '3.7.1',
    '3.10.0',
    '10.0.0',
  ]
  for (const [at, version] of ascending.entries()) {
    expect(ascending.filter((other) => isOlder(other, version))).toEqual(ascending.slice(0, at))
  }
})

test('version suffixes are ignored', () => {
  expect(isOlder('3.8.0-rc.1', '3.8.0')).toBe(false)
  expect(minorVersionOf('3.8.4-rc.1')).toBe('3.8.0')
})
