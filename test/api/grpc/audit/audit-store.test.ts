import { expect, test } from 'vitest'
import { AuditLog, auditStep } from '../../../../src/api/grpc/index.js'
import { wrapStore } from '../../../../src/store/index.js'

test('the embedded store audits its changing methods and no others', async () => {
  const lines = []
  const write = (line) => lines.push(JSON.parse(line))
  const log = new AuditLog({ memberName: 'a', dateMs: () => 0, write })
  const anyMethod = new Proxy({}, { get: (_, name) => (name === 'history' ? anyMethod : () => {}) })
  const { history, moveLeader, txn, alarm, ...others } = wrapStore(anyMethod, [auditStep(log)])
  await moveLeader(255n)
  await txn({ success: [{ requestPut: {} }] })
  await alarm({ action: 1 })
  for (const method of Object.values({ ...others, ...history })) await method({})
  expect(lines[0]).toMatchObject({ address: 'embedded', targetMember: '00000000000000ff' })
  expect(lines.map(({ action }) => action).sort()).toEqual([
    'History.Rollback',
    'KV.Compact',
    'KV.DeleteRange',
    'KV.Put',
    'KV.Txn',
    'Lease.LeaseGrant',
    'Lease.LeaseRevoke',
    'Maintenance.Alarm',
    'Maintenance.Defragment',
    'Maintenance.Downgrade',
    'Maintenance.MoveLeader',
  ])
})
