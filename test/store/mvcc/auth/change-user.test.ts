import { expect, test, vi } from 'vitest'
import { anonymous } from '../../../../src/base/caller.js'
import { toByteString } from '../../../../src/base/encoding/bytes.js'
import { AuthTable } from '../../../../src/store/mvcc/auth/auth-table.js'
import { hasOwnerFields, planUserChange, visibleUsers } from '../../../../src/store/mvcc/index.js'
import {
  ChangeAuth,
  ChangeUserRequest,
  Command,
  CommandHeader,
  PermissionType,
} from '../../../../src/wire/index.js'
import { bytes } from '../../../support/requests.js'

const { READ, WRITE, READWRITE } = PermissionType
const range = (key: string, rangeEnd = '', permType: number = READ) => ({
  permType,
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
})
const under = (prefix: string, permType?: number) =>
  range(prefix, `${prefix.slice(0, -1)}0`, permType)
const bound = (...names: string[]) => ({
  issuer: 'https://ci.example',
  claims: names.map((name) => ({ name, value: '1' })),
})
const login = { create: true, noPassword: true }
const times = <T>(length: number, item: (at: number) => T) =>
  Array.from({ length }, (_, at) => item(at))

/** ann and a/peer own a/, a/sub owns a/s/, bob owns b/, and ann has added a/ci. */
function openTable() {
  const table = new AuthTable(() => ({ areWithin: () => false, forgetKeySets: () => {} }))
  const rows = new Map()
  const events: string[] = []
  const etcd = (request) => table.change(rows, ChangeAuth.create(request), undefined)
  /** Returns `ok` or the error code. */
  const by = (user: string, name: string, request: Partial<ChangeUserRequest>) => {
    const changeUser = ChangeUserRequest.create({ name, ...request })
    const { revision } = table
    try {
      table.change(rows, ChangeAuth.create({ changeUser }), table.actorOf(user, false))
      return 'ok'
    } catch (error) {
      expect(table.revision).toBe(revision)
      return error.code
    }
  }
  by('root', 'root', login)
  etcd({ userGrantRole: { user: 'root', role: 'root' } })
  etcd({ enable: {} })
  for (const name of ['ann', 'a/peer']) by('root', name, { ...login, own: ['a/'] })
  by('root', 'bob', { ...login, own: ['b/'] })
  by('ann', 'a/sub', { ...login, own: ['a/s/'] })
  by('ann', 'a/ci', { ...login, grant: [under('a/x/')] })
  table.listen({
    userChanged: (name) => events.push(name),
    permissionsChanged: () => events.push('narrowed'),
    allChanged: () => {},
  })
  events.length = 0
  const accessOf = (name: string) => table.role(`user:${name}`)?.keyPermission
  return { table, rows, events, etcd, by, accessOf }
}

test.for<[string, string, Partial<ChangeUserRequest>, string]>([
  ['ann', 'bob', { grant: [under('a/', READWRITE), range('a/k')] }, 'ok'],
  ['ann', 'bob', { own: ['a/b/'] }, 'ok'],
  ['ann', 'a/sub', { password: 'new' }, 'ok'],
  ['ann', 'a/sub', { revoke: [under('a/s/')] }, 'ok'],
  ['ann', 'a/sub', { remove: true }, 'ok'],
  ['ann', 'a/ci', { binding: bound('iss', 'ref') }, 'ok'],
  ['ann', 'nobody', { grant: [range('a/k')] }, 'user-not-found'],
  ['ann', 'a/ci', login, 'user-exists'],
  ['ann', 'a/ci', { revoke: [range('a/k')] }, 'permission-not-granted'],
  ['ann', 'a/ci', { disown: ['a/x/'] }, 'invalid-user-change'],
  ['a/ci', 'nobody', {}, 'permission-denied'],
  ['removed', 'a/ci', { grant: [range('a/k')] }, 'permission-denied'],
  ['ann', 'nobody', { grant: [range('a/', 'a1')] }, 'permission-denied'],
  ['ann', 'ann', { grant: [range('a', 'a0')] }, 'permission-denied'],
  ['ann', 'ann', { grant: [range('a0')] }, 'permission-denied'],
  ['ann', 'ann', { grant: [range('a/', '\0')] }, 'permission-denied'],
  ['ann', 'bob', { revoke: [range('b/k')] }, 'permission-denied'],
  ['ann', 'bob', { own: ['a/'] }, 'permission-denied'],
  ['ann', 'a/peer', { disown: ['a/'] }, 'permission-denied'],
  ['ann', 'a/peer', { revoke: [under('a/')] }, 'permission-denied'],
  ['ann', 'a/peer', { password: 'new' }, 'permission-denied'],
  ['ann', 'a/peer', { remove: true }, 'permission-denied'],
  ['ann', 'other', login, 'permission-denied'],
  ['ann', 'a/', login, 'permission-denied'],
  ['ann', 'bob', login, 'permission-denied'],
  ['ann', 'nobody', { remove: true }, 'permission-denied'],
  ['root', 'root', { remove: true }, 'invalid-auth-management'],
  ['root', 'root', { binding: bound('ref') }, 'invalid-user-change'],
  ['root', 'a/ci', { grant: [range('b/k')] }, 'team-not-trusted'],
  ['root', 'a/ci', { own: ['b/'] }, 'team-not-trusted'],
  ['bob', 'a/ci', { grant: [range('b/k')] }, 'team-not-trusted'],
  ['bob', 'a/ci', { grant: [range('b/k')], trustTeam: true }, 'ok'],
  ['bob', 'a/peer', { grant: [range('b/k')] }, 'ok'],
])('%s changes %s (case %#)', ([actor, name, request, expected]) => {
  expect(openTable().by(actor, name, request)).toBe(expected)
})

test.for<Partial<ChangeUserRequest>>([
  { name: 'new', create: true },
  { name: 'x'.repeat(257), ...login },
  { name: 'new\x1b[2J', ...login },
  { remove: true, noPassword: true },
  { remove: true, own: ['b/c/'] },
  { password: '' },
  { noPassword: false },
  { password: 'new', binding: bound('ref') },
  { binding: bound() },
  { binding: bound('iss', 'aud', 'exp') },
  { binding: bound('ref', 'ref') },
  { binding: bound('x'.repeat(4096)) },
  { binding: bound(...times(17, String)) },
  { binding: { ...bound('ref'), issuer: '' } },
  { binding: { ...bound(), claims: [{ name: 'ref', value: '' }] } },
  { grant: [range('')] },
  { grant: [range('b/z', 'b/a')] },
  { grant: [range('b/k', '', 3)] },
  { grant: [range('k'.repeat(1025))] },
  { grant: times(101, (at) => range(`b/${at}`)) },
  ...['', '/', 'b', '__metastore/', '__metastore/x/', '\ud800/'].map((each) => ({ own: [each] })),
])('a malformed change is rejected (case %#)', (request) => {
  expect(openTable().by('root', 'bob', request)).toBe('invalid-user-change')
})

test('an owner cannot take over a user with any access elsewhere, until that is gone', () => {
  const { by, etcd } = openTable()
  const attempts = () => [
    by('ann', 'a/ci', { password: 'new' }),
    by('ann', 'a/ci', { remove: true }),
  ]
  etcd({ roleAdd: { name: 'shared' } })
  etcd({ roleGrantPermission: { name: 'shared', perm: range('b/k') } })
  for (const role of ['shared', 'root']) {
    etcd({ userGrantRole: { user: 'a/ci', role } })
    expect(attempts()).toEqual(['permission-denied', 'permission-denied'])
    etcd({ userRevokeRole: { name: 'a/ci', role } })
  }
  expect(attempts()).toEqual(['ok', 'ok'])
})

test("apply admits an owner's user change, but none of etcd's changes", () => {
  const { table } = openTable()
  const header = CommandHeader.create({ user: 'ann' })
  const admit = (request) => () =>
    table.admit(Command.create({ header, changeAuth: ChangeAuth.create(request) }))
  expect(admit({ changeUser: { name: 'a/ci' } })).not.toThrow()
  expect(admit({ disable: {} })).toThrow(expect.objectContaining({ code: 'permission-denied' }))
})

test('a personal role that another user holds is neither changed nor deleted', () => {
  const { by, etcd, accessOf } = openTable()
  etcd({ userGrantRole: { user: 'bob', role: 'user:a/ci' } })
  expect(by('ann', 'a/ci', { grant: [range('a/k')] })).toBe('invalid-user-change')
  expect(by('ann', 'a/ci', { remove: true })).toBe('ok')
  expect(accessOf('a/ci')).toEqual([under('a/x/')])
})

test("a new user never inherits the role that etcd's UserDelete left behind", () => {
  const { table, by, etcd, accessOf } = openTable()
  etcd({ userDelete: { name: 'a/peer' } })
  expect(table.ownedBy('a/peer')).toEqual([])
  expect(by('ann', 'a/peer', login)).toBe('invalid-user-change')
  expect(by('root', 'a/peer', login)).toBe('ok')
  expect([table.ownedBy('a/peer'), accessOf('a/peer')]).toEqual([[], []])
})

test.for([
  { roleRevokePermission: { role: 'user:bob', ...under('b/') } },
  { roleGrantPermission: { name: 'user:bob', perm: under('b/') } },
])("etcd's revocation ends an ownership for good (case %#)", (request) => {
  const { table, etcd } = openTable()
  etcd(request)
  etcd({ roleGrantPermission: { name: 'user:bob', perm: under('b/', READWRITE) } })
  expect(table.ownedBy('bob')).toEqual([])
})

test('holding the role of an owner, or having lost it, is no ownership', () => {
  const { table, etcd } = openTable()
  etcd({ userGrantRole: { user: 'a/ci', role: 'user:bob' } })
  etcd({ userRevokeRole: { name: 'bob', role: 'user:bob' } })
  expect([table.ownedBy('a/ci'), table.ownedBy('bob'), table.teamOf('b/k')]).toEqual([
    [],
    [],
    undefined,
  ])
})

test('a grant never narrows, and one that adds nothing keeps the auth revision', () => {
  const { table, by, accessOf, events } = openTable()
  const { revision } = table
  by('ann', 'a/peer', { grant: [under('a/')] })
  expect(table.revision).toBe(revision)
  by('ann', 'a/ci', { grant: [under('a/x/', WRITE), range('a/k')] })
  expect(accessOf('a/ci')).toEqual([range('a/k'), under('a/x/', READWRITE)])
  expect([table.revision, events]).toEqual([revision + 1, []])
})

test('disowning removes what lies inside, at once', () => {
  const { table, by, accessOf, events } = openTable()
  by('root', 'bob', { own: ['b/c/'], grant: [range('b/k'), range('c')] })
  expect(by('root', 'bob', { disown: ['b/'] })).toBe('ok')
  expect([table.ownedBy('bob'), accessOf('bob'), events]).toEqual([[], [range('c')], ['narrowed']])
  expect(by('bob', 'b/ci', login)).toBe('permission-denied')
})

test('a new login replaces the old one, ends its sessions and records who set it', () => {
  const { table, by, events, rows } = openTable()
  by('a/sub', 'a/s/ci', { create: true, password: 'hash' })
  expect([table.user('a/s/ci').ownerPrefix, table.teamOfUser('a/s/ci')]).toEqual(['a/s/', 'a/'])
  for (const _again of [1, 2]) by('root', 'a/s/ci', { binding: bound('sub', 'ref') })
  expect(table.user('a/s/ci')).toMatchObject({
    password: bytes(''),
    options: { noPassword: true },
    binding: bound('ref', 'sub'),
    ownerPrefix: 'a/s/',
  })
  by('ann', 'a/s/ci', { password: 'hash' })
  expect(table.bindingOf('a/s/ci')).toBeUndefined()
  expect(events).toEqual(['a/s/ci', 'a/s/ci'])
  const { size } = rows
  by('ann', 'a/ci', { remove: true })
  expect([rows.size, events.at(-1)]).toEqual([size - 2, 'a/ci'])
})

test('the root role and a token binding exclude each other', () => {
  const { by, etcd } = openTable()
  const makeRoot = () => etcd({ userGrantRole: { user: 'bob', role: 'root' } })
  by('root', 'bob', { binding: bound('ref') })
  expect(makeRoot).toThrow(expect.objectContaining({ code: 'invalid-user-change' }))
  by('root', 'bob', { password: 'hash' })
  makeRoot()
  expect(by('root', 'bob', { binding: bound('ref') })).toBe('invalid-user-change')
})

test("the limits bind a whole team's growth, but not root or other teams", () => {
  const { by } = openTable()
  expect(new Set(times(97, (at) => by('ann', `a/${at}`, login)))).toEqual(new Set(['ok']))
  expect(by('a/sub', 'a/s/more', login)).toBe('owner-limit')
  expect([by('root', 'a/more', login), by('bob', 'b/more', login)]).toEqual(['ok', 'ok'])

  const grant = (actor: string, count: number, folder: string) =>
    by(actor, 'bob', { grant: times(count, (at) => range(`${folder}${at}`)) })
  for (let at = 0; at < 10; at++) expect(grant('ann', at ? 100 : 96, `a/${at}/`)).toBe('ok')
  expect(grant('a/sub', 1, 'a/s/')).toBe('owner-limit')
  expect([grant('root', 5, 'a/s/'), grant('bob', 1, 'b/')]).toEqual(['ok', 'ok'])
  expect(by('ann', 'bob', { revoke: [range('a/s/0')] })).toBe('ok')
})

test.for<[string, string, boolean, boolean]>([
  ['root', 'c/', true, true],
  ['ann', 'a/', false, true],
  ['ann', 'a/', true, false],
  ['ann', 'a/x/', true, true],
  ['ann', 'a', false, false],
  ['a/ci', 'a/x/y', false, false],
  ['bob', 'ü/x', true, true],
])('%s as the owner of %s, strictly: %s, is permitted: %s', ([user, key, strictly, expected]) => {
  const { table, by } = openTable()
  by('root', 'bob', { own: ['ü/'] })
  const ownerOf = toByteString(Buffer.from(key))
  const check = () => table.require({ ...anonymous, user }, { ownerOf, strictly })
  if (expected) expect(check).not.toThrow()
  else expect(check).toThrow(expect.objectContaining({ code: 'permission-denied' }))
})

test('an owner sees only the access inside its prefix, and other users only themselves', () => {
  const { table, by, etcd } = openTable()
  const names = (actor?: string) => visibleUsers(table, actor).map(({ name }) => name)
  by('root', 'a/admin', login)
  etcd({ userGrantRole: { user: 'a/admin', role: 'root' } })
  by('root', 'bob', { binding: bound('ref'), grant: [range('a/y', 'c'), range('a/y', 'd')] })
  expect(names()).toEqual(table.userNames)
  expect([names('a/ci'), names('removed')]).toEqual([['a/ci'], []])
  expect(names('a/sub')).toEqual(['a/peer', 'a/sub', 'ann'])
  expect(names('ann')).toEqual(['a/ci', 'a/peer', 'a/sub', 'ann', 'bob'])
  const none = { isRoot: false, ownerPrefix: '', binding: undefined, ownedPrefixes: [] }
  expect(visibleUsers(table, 'ann').at(-1)).toEqual({
    ...none,
    name: 'bob',
    permissions: [range('a/y', 'a0')],
  })
  expect(visibleUsers(table, 'a/sub').at(-1)).toEqual({
    ...none,
    name: 'ann',
    permissions: [under('a/s/', READWRITE)],
    ownedPrefixes: ['a/s/'],
  })
})

test("an owner's dry runs and lists, which are not paced, sort no other team's names", () => {
  const { table, by } = openTable()
  for (let at = 0; at < 100; at++) by('root', `b/${(at * 37) % 100}`, { ...login, own: ['b/'] })
  const request = ChangeUserRequest.create({ name: 'a/new', ...login, grant: [range('a/k')] })
  using compare = vi.spyOn(Buffer, 'compare')
  planUserChange(table, 'ann', request)
  planUserChange(table, 'ann', ChangeUserRequest.create({ name: 'a/ci', remove: true }))
  visibleUsers(table, 'ann')
  expect(compare.mock.calls.length).toBeLessThan(20)
})

test('the fields of owners are detected', () => {
  const { contents } = openTable().table
  const plain = { users: contents.users.slice(-1), roles: [] }
  const cases = [plain, { ...plain, users: contents.users }, { ...plain, roles: contents.roles }]
  expect(cases.map(hasOwnerFields)).toEqual([false, true, true])
})
