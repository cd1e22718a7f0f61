import { expect, test } from 'vitest'
import { belongsToClient, isHiddenRecord } from '../../../src/domain/keys/client-keys.js'
import { recordName, rolloutFolder } from '../../../src/settings/fleet/rollout-keys.js'

const digest = '0123456789abcdef'

test.each(['shop/instances/', 'shop:', 'a.rollout/instances/'])(
  'the record under %s belongs to its client, and is listed only on request',
  (under) => {
    const folder = rolloutFolder(under, digest)
    const key = folder + recordName
    expect(belongsToClient({ key, value: 'damaged' })).toBe(true)
    const selections = ['', under, `${under}.rollout`, `${under}.rollout/`, folder, key]
    expect(selections.filter((each) => isHiddenRecord(key, each))).toEqual(['', under])
  },
)

test.each([
  'shop/.rollout/record',
  'shop/.rollout/canary/record',
  `shop/rollout/${digest}/record`,
  `shop/.rollout/${digest}0/record`,
  `shop/.rollout/${digest}/records`,
  `shop/.rollout/${digest}/record/size`,
])('%s is a setting', (key) => {
  expect(belongsToClient({ key, value: '{}' })).toBe(false)
  expect(isHiddenRecord(key, 'shop/')).toBe(false)
})
