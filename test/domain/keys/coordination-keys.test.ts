import { expect, test } from 'vitest'
import { isCoordinationKey } from '../../../src/domain/keys/coordination-keys.js'

const lease = 0x694d9a3c51f2e807n

test.each([
  ['a lock of clientv3', 'app/lock/694d9a3c51f2e807', ''],
  ['an election of clientv3', 'app/leader/694d9a3c51f2e807', 'web-1'],
  ['a mirrored election', 'app/leader/32ab9a3c51f2e001', 'web-1'],
  ['a lock of etcd3', 'app/migration', ''],
  ['an election of etcd3', `app/election/jobs/${lease}`, 'web-1'],
  ['a registration', 'app/api/0b0e7c3a-58f1-4c1e-9d57-3f6a1c2b4d5e', 'a.local'],
  ['an endpoint of clientv3', 'app/api/a.local:80', '{"Op":0,"Addr":"a.local:80"}'],
  ['a claim', 'app/claims/job', String(lease)],
  ['a report', 'app/live/web-1', '{"format":1,"host":"web-1"}'],
])('%s is a coordination key, but only with a lease', (_, key, value) => {
  expect(isCoordinationKey({ key, value, lease })).toBe(true)
  expect(isCoordinationKey({ key, value, lease: 0n })).toBe(false)
})

test.each([
  ['app/discount', '7'],
  ['app/db', '{"host":"a"}'],
  ['app/ports/8080', 'open'],
  ['app/7/limit', '1'],
])('%s is a setting', (key, value) => {
  expect(isCoordinationKey({ key, value, lease: 7n })).toBe(false)
})
