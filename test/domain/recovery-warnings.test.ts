import { expect, test } from 'vitest'
import { lostWriteWarnings } from '../../src/domain/recovery-warnings.js'

const watches = expect.stringMatching(/^watches that saw a lost write .*restart their clients/)
const locks = expect.stringMatching(/^locks and elections can have two holders.*restart every/)

test.each([true, undefined])('lost writes affect watches and locks if leases are %s', (leases) => {
  expect(lostWriteWarnings(leases)).toEqual([watches, locks])
})

test('without leases, they affect only watches', () => {
  expect(lostWriteWarnings(false)).toEqual([watches])
})
