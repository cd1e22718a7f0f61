import { describe, expect, test } from 'vitest'
import { type AuditEvent, AuditLog } from '../../../../src/api/grpc/audit/audit-log.js'
import { TxnRequest, TxnResponse } from '../../../../src/wire/index.js'

const bytes = (text: string) => Buffer.from(text)

function textOf(event: AuditEvent): string {
  let text = ''
  new AuditLog({ memberName: 'a', dateMs: () => 0, write: (line) => (text += line) }).record(event)
  return text
}

const lineOf = (event: AuditEvent) => JSON.parse(textOf(event))
const keysOf = (key: Buffer) => lineOf({ action: 'KV.Put', request: { key } }).keys

test.for<[string, object, object?]>([
  ['KV.Put', { key: bytes('k'), value: bytes('secret') }, { prevKv: { value: bytes('secret') } }],
  ['Auth.UserAdd', { name: 'ann', password: 'secret', hashedPassword: 'secret' }],
  ['Auth.Authenticate', { name: 'ann', password: 'secret' }, { token: 'secret' }],
  ['Election.Campaign', { name: bytes('e'), value: bytes('secret') }],
  ['Keys.Search', { prefix: bytes('p'), text: bytes('secret') }],
  ['Topics.Append', { topic: 't', records: [bytes('secret')] }],
  ['Topics.AlterTopicConfig', { name: 't', config: [{ name: 'n', value: 'secret' }] }],
  ['Cluster.MemberAdd', { peerUrls: ['http://ann:secret@b:2380', 'ann:secret@b'] }],
])('%s leaks nothing', ([action, request, response]) => {
  const text = textOf({ action, request, response })
  expect(text).toContain(action)
  expect(text).not.toMatch(/secret|c2VjcmV0|115,101,99/)
})

test.for([
  ['name@b', 'b'],
  ['name@b:2380', 'b:2380'],
  ['name@http://b:2380', 'http://b:2380'],
  ['name:/secret@b', 'b'],
  ['http://name@b:2380', 'http://b:2380'],
  ['http:///name@b', 'http://b'],
  ['unix:///name:secret@b', 'unix://b'],
  ['https://b:2380', 'https://b:2380'],
  ['unix:///run/user@1000/peer.sock', 'unix:///run/user@1000/peer.sock'],
])('the peer URL %s is logged as %s', ([url, logged]) => {
  const request = { peerUrls: [url] }
  expect(lineOf({ action: 'Cluster.MemberAdd', request }).peerUrls).toEqual([logged])
})

describe('a transaction', () => {
  const action = 'KV.Txn'
  const compare = [{ key: bytes('c'), value: bytes('secret') }]
  const nested = { success: [{ requestPut: { key: bytes('p'), value: bytes('secret') } }] }
  const failure = [{ requestDeleteRange: { key: bytes('d'), rangeEnd: bytes('e') } }]
  const request = TxnRequest.create({ compare, success: [{ requestTxn: nested }], failure })
  const put = { op: 'put', key: 'p' }
  const deletion = { op: 'delete', key: 'd', rangeEnd: 'e' }

  test('lists the writes that ran', () => {
    const responses = [{ responseTxn: { succeeded: true } }]
    const response = TxnResponse.create({ succeeded: true, responses })
    expect(lineOf({ action, request, response }).keys).toEqual([put])
    expect(lineOf({ action, request, response: TxnResponse.create() }).keys).toEqual([deletion])
  })

  test('lists all keys if it is denied', () => {
    const { keys } = lineOf({ action, request, error: 'permission-denied' })
    expect(keys).toEqual([put, deletion, { op: 'compare', key: 'c' }])
  })

  test('that only reads is logged only if it is denied', () => {
    const reading = { action, request: TxnRequest.create({ compare }) }
    expect(textOf(reading)).toBe('')
    expect(lineOf({ ...reading, error: 'permission-denied' }).outcome).toBe('denied')
  })

  test('lists at most 128 keys', () => {
    const large = TxnRequest.create({ success: Array(130).fill(nested.success[0]) })
    const { keys, omittedKeys } = lineOf({ action, request: large, error: 'too-many-operations' })
    expect([keys.length, omittedKeys]).toEqual([128, 2])
  })
})

test('an import lists every key, but only if it was applied, and no value', () => {
  const changes = Array(130).fill({ key: bytes('k'), value: bytes('secret') })
  const event = { action: 'Keys.Import', request: { changes } }
  const applied = { ...event, response: { succeeded: true } }
  expect(lineOf(applied).keys).toEqual(Array(130).fill({ op: 'put', key: 'k' }))
  expect(lineOf({ ...event, response: { succeeded: false } }).keys).toBeUndefined()
  expect(lineOf({ ...event, error: 'permission-denied' }).omittedKeys).toBe(2)
})

test('keys are bounded and binary-safe', () => {
  expect(keysOf(Buffer.from([0xff, 0]))).toEqual([{ keyBase64: '/wA=' }])
  expect(keysOf(bytes('€'.repeat(200)))).toEqual([{ key: '€'.repeat(170), keyBytes: 600 }])
})

test('user text cannot forge a line or control a terminal', () => {
  const text = '"}\n\u001b[2J\u009b\u2028'
  const event = { action: 'Auth.UserAdd', origin: { reason: text }, request: { name: text } }
  expect(textOf(event)).toMatch(/^[ -~]+\n$/)
  expect(lineOf(event)).toMatchObject({ reason: text, user: text })
})

test.for([
  ['request-timed-out', 'unknown'],
  ['no-leader', 'failed'],
  ['lease-not-found', 'failed'],
  ['invalid-auth-token', 'denied'],
] as const)('the outcome of %s is %s', ([error, outcome]) => {
  expect(lineOf({ action: 'KV.Put', error })).toMatchObject({ error, outcome })
})

test.for([
  ['ci:eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJqb2IifQ.c2ln', 'ci:********'],
  ['keyJanitor.prod', 'keyJanitor.prod'],
])('the login name %s is logged as %s', ([name, user]) => {
  expect(lineOf({ action: 'Auth.Authenticate', request: { name } })).toMatchObject({ user })
})

test.for<[AuditEvent, boolean]>([
  [{ action: 'Auth.UserDelete', request: { name: 'ann' } }, true],
  [{ action: 'Auth.AuthDisable', request: {} }, true],
  [{ action: 'Users.Change', request: { name: 'ann' }, error: 'context-canceled' }, true],
  [{ action: 'Cluster.AutoRemove', request: { id: 1n } }, true],
  [{ action: 'KV.Compact', request: { revision: 2 } }, true],
  [{ action: 'Admin.RevokeUserLeases', request: { user: 'bob' }, origin: { author: 'ann' } }, true],
  [
    { action: 'Admin.RevokeUserLeases', request: { user: 'ann' }, origin: { author: 'ann' } },
    false,
  ],
  [{ action: 'Users.Change', error: 'context-canceled' }, false],
  [{ action: 'Users.Change', request: { name: 'ann', dryRun: true } }, false],
  [{ action: 'Auth.UserAdd', request: { name: 'ann' }, error: 'permission-denied' }, false],
  [{ action: 'Auth.RoleAdd', request: { name: 'ann' }, error: 'role-exists' }, false],
  [{ action: 'Auth.Authenticate', request: { name: 'ann' }, error: 'login-failed' }, false],
  [{ action: 'Maintenance.Alarm', request: {} }, false],
  [{ action: 'KV.Put', request: { key: bytes('k') } }, false],
  [{ action: 'Lease.Expire', request: { id: 1n } }, false],
])('the admin scope keeps only administrative changes (%#)', ([event, isKept]) => {
  const lines: string[] = []
  const write = (line: string) => void lines.push(line)
  new AuditLog({ memberName: 'a', onlyAdmin: true, dateMs: () => 0, write }).record(event)
  expect(lines.length).toBe(isKept ? 1 : 0)
})
