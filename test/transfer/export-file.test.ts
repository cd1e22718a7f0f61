import { expect, test } from 'vitest'
import { currentFormat } from '../../src/base/formats.js'
import { exportVersion } from '../../src/transfer/export-file.js'

test('the list of stored formats has the version that exports are written in', () => {
  expect(currentFormat('exportFile')).toBe(exportVersion)
})
