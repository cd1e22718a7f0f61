import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import * as fields from '../../../../src/domain/keys/secrets/fields.js'
import { isBareWord, patternSecrets } from '../../../../src/domain/keys/secrets/patterns.js'
import { maskDiff } from '../../../../src/domain/keys/secrets.js'

const parts = [
  ...'password token key value name Bearer requirepass sshpass -p -- eyJa. eyJ x 12'.split(' '),
  ...Array.from({ length: 128 }, (_, code) => String.fromCharCode(code)).filter(isBareWord),
]
const words = fc.array(fc.constantFrom(...parts), { size: 'medium' }).map((all) => all.join(''))

test('no scanner finds a secret in a bare word', () => {
  const property = fc.property(words.filter(isBareWord), (word) => {
    expect([
      ...fields.settingSecrets(word),
      ...fields.labelledSecrets(word),
      ...fields.commentedSecrets(word),
      ...fields.bracketSecrets('', word),
      ...fields.xmlSecrets(word),
      ...patternSecrets(word, false),
    ]).toEqual([])
  })
  fc.assert(property, { seed: 1 })
})

test('a bare word is masked by its key, or as a web token', () => {
  expect(maskDiff('password', { before: 'a', after: undefined })?.before).toBe('********')
  expect(maskDiff('a', { before: 'eyJa.eyJb.c', after: undefined })?.before).toBe('********')
})

test('a value without secrets copies no pattern', () => {
  using matchAll = vi.spyOn(String.prototype, 'matchAll')
  const masked = maskDiff('db', { before: '5f3a', after: '{"url":"https://db/a","port":1}' })
  expect([masked, matchAll.mock.calls.length]).toEqual([undefined, 0])
})
