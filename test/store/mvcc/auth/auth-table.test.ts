import { expect, test } from 'vitest'
import { anonymous, program } from '../../../../src/base/caller.js'
import { AuthTable } from '../../../../src/store/mvcc/auth/auth-table.js'
import { Command, CommandHeader, PermissionType, PutRequest } from '../../../../src/wire/index.js'
import { bytes } from '../../../support/requests.js'

/** Alice has the keys from a to c, and no lease. The auth revision is 5. */
function openTable(isEnabled = true) {
  const table = new AuthTable(() => ({ areWithin: () => false, forgetKeySets: () => {} }))
  const users = ['root', 'alice'].map((name) => ({ name: bytes(name), roles: [name] }))
  const permission = { permType: PermissionType.READWRITE, key: bytes('a'), rangeEnd: bytes('c') }
  const roles = [{ name: bytes('alice'), keyPermission: [permission] }]
  table.replace({ isEnabled, revision: 5, users, roles })
  return table
}
const withCode = (code) => expect.objectContaining({ code })
const put = (key, { lease = 0n, authRevision = 5 } = {}) =>
  Command.create({
    header: CommandHeader.create({ user: 'alice', authRevision }),
    put: PutRequest.create({ key: bytes(key), lease }),
  })

test.each([
  [program, ['a', 'x']],
  [{ user: 'root' }, ['a', 'x']],
  [{ user: 'alice' }, ['a']],
  [{ user: 'removed' }, []],
  [anonymous, []],
])('%j may read %j, and everything without authentication', (caller, expected) => {
  const readable = (table) =>
    ['a', 'x'].filter((start) => table.mayRead(caller, { start, end: `${start}0` }))
  expect(readable(openTable())).toEqual(expected)
  expect(readable(openTable(false))).toEqual(['a', 'x'])
})

test.each([
  [anonymous, 'user-name-empty'],
  [{ user: 'root', authRevision: 4 }, 'auth-revision-old'],
  [{ user: 'root', tokenError: Object.assign(new Error(), { code: 'expired' }) }, 'expired'],
])('%j is rejected with %s while authentication is enabled', (caller, code) => {
  expect(() => openTable().require(caller, 'user')).toThrow(withCode(code))
  expect(() => openTable(false).requireToken(caller)).not.toThrow()
})

test('a command from before a change to the users is rejected', () => {
  expect(() => openTable().admit(put('a', { authRevision: 4 }))).toThrow(
    withCode('auth-revision-old'),
  )
})

test('only root may read a reversed range outside its permissions', () => {
  const read = (user) => () =>
    openTable().require({ user }, { access: 'read', keys: { start: 'y', end: 'x' } })
  expect(read('root')).not.toThrow()
  expect(read('alice')).toThrow(withCode('permission-denied'))
})

test('a login gets no token if its user was removed or authentication was disabled meanwhile', () => {
  expect(() => openTable().grantToken('alice', 'token')).not.toThrow()
  expect(() => openTable().grantToken('removed', 'token')).toThrow(withCode('login-failed'))
  expect(() => openTable(false).grantToken('alice', 'token')).toThrow(withCode('auth-not-enabled'))
})
