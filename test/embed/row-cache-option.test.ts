import { expect, test } from 'vitest'
import { configurationFrom } from '../../src/embed/metastore.js'

test('an embedded server keeps a small row cache unless told otherwise', () => {
  expect(configurationFrom({}).rowCacheBytes).toBe(64 * 1024 * 1024)
  expect(configurationFrom({ rowCacheBytes: 0 }).rowCacheBytes).toBe(0)
  expect(configurationFrom({ rowCacheBytes: 2 ** 30 }).rowCacheBytes).toBe(2 ** 30)
})
