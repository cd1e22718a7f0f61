import { expect, test } from 'vitest'
import { isBackupEncrypted } from '../../../src/domain/problems/backup-encryption.js'

const [yes, no] = [true, false].map((encrypted) => ({ backups: { encrypted } }))
const [silent, withoutBackups, unreachable] = [{ backups: {} }, {}, undefined]

test.each([
  [[yes, yes], true],
  [[yes, unreachable, withoutBackups], true],
  [[yes, no], false],
  [[silent, no], false],
  [[yes, silent], undefined],
  [[silent], undefined],
  [[withoutBackups, unreachable], undefined],
])('%j gives %s', (reports, expected) => {
  expect(isBackupEncrypted(reports)).toBe(expected)
})
