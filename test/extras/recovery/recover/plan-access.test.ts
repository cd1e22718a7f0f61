import { expect, test } from 'vitest'
import { extentAt } from '../../../../src/extras/recovery/ancestry/infer.js'
import {
  compareAccess,
  describeChanges,
} from '../../../../src/extras/recovery/recover/access-changes.js'
import type { RecoveryFacts } from '../../../../src/extras/recovery/recover/facts.js'
import type { SeedPlan } from '../../../../src/extras/recovery/recover/plan.js'
import {
  type AccessState,
  planAccess,
} from '../../../../src/extras/recovery/recover/plan-access.js'
import type { AuthContents } from '../../../../src/store/mvcc/index.js'
import { PermissionType, Role, User } from '../../../../src/wire/index.js'

const user = (name: string, password = '', ...roles: string[]) =>
  User.create({ name: Buffer.from(name), password: Buffer.from(password), roles })
const role = (permType: PermissionType, key: string, end: string) =>
  Role.create({
    name: Buffer.from('app'),
    keyPermission: [{ permType, key: Buffer.from(key), rangeEnd: Buffer.from(end) }],
  })
const auth = (given: Partial<AuthContents> = {}): AuthContents => ({
  isEnabled: true,
  revision: 5,
  users: [user('ann', 'hash', 'app')],
  roles: [role(PermissionType.READ, 'b', 'd')],
  ...given,
})
const reverts = ['permissions revert for: "ann"', 'roles revert: "app"']

test.for<[Partial<AuthContents>, boolean, unknown[]]>([
  [{}, false, []],
  [{ isEnabled: false }, true, [expect.stringContaining('authentication is turned off')]],
  [{ users: [] }, false, ['later users are lost: "ann"']],
  [
    { users: [...auth().users, user('a\nb')] },
    true,
    ['removed users return, with working certificates: "a\\nb"'],
  ],
  [{ users: [user('ann', 'old', 'app')] }, true, ['passwords revert for: "ann"']],
  [{ users: [user('ann', 'hash', 'root')] }, true, [reverts[0]]],
  [{ users: [user('ann', 'hash')] }, false, [reverts[0]]],
  [{ roles: [role(PermissionType.READWRITE, 'b', 'd')] }, true, reverts],
  [{ roles: [role(PermissionType.READ, 'a', 'd')] }, true, reverts],
  [{ roles: [role(PermissionType.READ, 'b', 'c')] }, false, reverts],
])('change %# is named, and counts as wider only if it is', ([restored, widens, lines]) => {
  const changes = compareAccess(auth(), auth(restored))
  expect([changes.widens, describeChanges(changes)]).toEqual([widens, lines])
})

const owning = (...ownedPrefixes: string[]) =>
  auth({
    users: [user('ann', 'hash', 'user:ann')],
    roles: [
      { ...role(PermissionType.READWRITE, 'a', 'z'), name: Buffer.from('user:ann'), ownedPrefixes },
    ],
  })
const bound = (value?: string) => {
  const binding = value && { issuer: 'https://ci.example', claims: [{ name: 'ref', value }] }
  return auth({ users: [{ ...user('ann'), binding }] })
}

test.for<[string, AuthContents, AuthContents, string[]]>([
  ['an ownership returns', owning(), owning('a/'), ['ownership returns to: "ann"']],
  ['a wider one returns', owning('a/b/'), owning('a/'), ['ownership returns to: "ann"']],
  ['a narrower one returns', owning('a/'), owning('a/b/'), []],
  ['an ownership is lost', owning('a/'), owning(), []],
  ['root becomes an owner', auth({ users: [user('ann', 'hash', 'root')] }), owning('a/'), []],
  ['claims revert', bound('main'), bound('old'), ['token claims revert for: "ann"']],
  ['a binding returns', bound(), bound('old'), ['token claims revert for: "ann"']],
  ['a binding stays', bound('main'), bound('main'), []],
  ['a binding is lost', bound('main'), bound(), []],
])('if %s, only wider access is named as such', ([, newest, restored, lines]) => {
  const changes = compareAccess(newest, restored)
  expect(changes.widens).toBe(lines.length > 0)
  expect(describeChanges({ ...changes, permissions: [], roles: [] })).toEqual(lines)
})

const snapshot = (label: string, revision: number, given?: Partial<AuthContents>): AccessState => ({
  label,
  revision,
  auth: auth(given),
})
const copy = (origin: string, ...given: Parameters<typeof snapshot>): AccessState => {
  const end = { index: given[1], term: 2, revision: given[1], timeMs: given[1] }
  return { ...snapshot(...given), history: { ...extentAt(1n, end), origins: [origin] } }
}
const off = { isEnabled: false, revision: 1, users: [], roles: [] }

function plan(keepsAccess: boolean, source: AccessState | undefined, ...others: AccessState[]) {
  return planWith({}, keepsAccess, source, ...others)
}

function planWith(
  given: object,
  keepsAccess: boolean,
  source: AccessState | undefined,
  ...others: AccessState[]
) {
  const facts = { local: { kind: 'empty' }, peers: [], name: 'a', peerUrls: [], ...given }
  const seed = { action: 'seed', source: 'snapshot' } as SeedPlan
  const found = { source, others, unread: [], blocked: [], isAtEnd: false }
  return planAccess(facts as unknown as RecoveryFacts, seed, found, keepsAccess) as SeedPlan
}

test("the source's access applies if every other copy is older", () => {
  const states = [snapshot('source', 9), copy('x', 'older', 4, { revision: 3 })] as const
  const { access, keptAccess } = plan(true, ...states)
  expect([access.notes[0], keptAccess]).toEqual([
    expect.stringContaining('nothing newer'),
    undefined,
  ])
})

test('a backup that cannot be read stops a source with users, and damage does not', () => {
  const [locked, source] = [{ backup: { kind: 'locked' } }, snapshot('source', 9)]
  expect(planWith(locked, true, source)).toMatchObject({
    action: 'reject',
    next: [
      'check the backup, which is locked',
      expect.any(String),
      expect.stringMatching(/=false$/),
    ],
  })
  expect(planWith(locked, false, source).action).toBe('seed')
  expect(planWith(locked, true, snapshot('source', 9, off)).action).toBe('seed')
  expect(planWith({ local: { kind: 'damaged' } }, true, source).action).toBe('seed')
})

test('so does a member that is ahead, or a backup that has moved', () => {
  const [source, { history }] = [copy('x', 'source', 3), copy('x', 'b', 9)]
  const peers = [{ kind: 'data', name: 'b', history }]
  expect(planWith({ peers }, true, source).next).toContain(
    'check member b, which may have later changes',
  )
  expect(planWith({ peers }, true, copy('x', 'source', 9)).action).toBe('seed')
  expect(planWith({ named: { abandoned: { url: '/new' } } }, true, source).next).toContain(
    'check the backup at /new, which has replaced the abandoned one',
  )
})

test("another cluster's data does not turn authentication off", () => {
  const of = (id: bigint, state: AccessState) => ({
    ...state,
    contents: { end: { index: 1, term: 1, revision: state.revision, timeMs: 0 }, memberIds: [id] },
  })
  const source = of(1n, snapshot('source', 3))
  const local = copy('x', 'local', 9, { isEnabled: false, revision: 8 })
  expect(plan(true, source, of(2n, local)).reason).toContain('may be of another cluster')
  expect(plan(true, source, of(1n, local)).keptAccess.isEnabled).toBe(false)
})

test('a later decision to disable authentication is kept, and voids every token', () => {
  const disabled = copy('x', 'last', 9, { isEnabled: false, revision: 6 })
  const { keptAccess } = plan(true, copy('x', 'source', 3), copy('x', 'between', 5), disabled)
  expect(keptAccess).toMatchObject({ isEnabled: false, revision: 1_000_006 })
})

test('a cluster that came back empty does not open the store', () => {
  const [source, empty] = [copy('x', 'source', 3), copy('y', 'empty', 50, off)]
  expect(plan(true, source, empty)).not.toHaveProperty('keptAccess')
  expect(plan(true, source, empty).action).toBe('seed')
  expect(plan(false, source, empty).action).toBe('seed')
  expect(plan(true, source, empty, copy('x', 'end', 9)).access.comparedWith).toBe('end')
  expect(planWith({ backup: { kind: 'locked' } }, true, source, empty).action).toBe('reject')
})

test('a cluster without keys still counts if it requires a login', () => {
  const { keptAccess } = plan(true, copy('x', 'source', 9, off), copy('y', 'fresh', 1))
  expect(keptAccess.isEnabled).toBe(true)
})

test('an earlier cluster gives an empty source its login, and nothing without one', () => {
  const earlier = (isEnabled: boolean) => copy('x', 'earlier', 3, { isEnabled, revision: 20 })
  const empty = copy('y', 'source', 9, off)
  expect(plan(true, empty, earlier(true)).keptAccess.isEnabled).toBe(true)
  for (const source of [empty, copy('y', 'source', 9)]) {
    const { action, keptAccess } = plan(true, source, earlier(false))
    expect([action, keptAccess]).toEqual(['seed', undefined])
  }
})

test("an earlier cluster's password does not replace the source's, but a later cluster's does", () => {
  const users = [user('ann', 'other', 'app')]
  const other = (revision: number) => copy('x', 'other', revision, { users, revision: 20 })
  const source = copy('y', 'source', 9)
  expect(plan(true, source, other(3)).reason).toContain('may be older than the source')
  expect(plan(false, source, other(3)).action).toBe('seed')
  expect(plan(true, source, other(12)).keptAccess.users).toEqual(users)
})

test('a snapshot from before an earlier restore is not newer', () => {
  const restored = copy('x', 'source', 1_000_000_003, { revision: 2 })
  expect(plan(false, restored, snapshot('stale', 9)).access.comparedWith).toBeUndefined()
})

test('nothing is kept in place of a source that could not be compared', () => {
  expect(plan(true, undefined, copy('x', 'local', 3)).action).toBe('reject')
})

test('a copy from before an automatic restore does not bring a removed user back', () => {
  const restored = copy('x', 'source', 1_000_000_003, { revision: 6 })
  restored.history.end.term += 100
  const old = (given: Partial<AuthContents>) => copy('x', 'the old disk', 9, given)
  const users = [...auth().users, user('eve')]
  expect(plan(true, restored, old({ users })).reason).toContain('would widen access')
  expect(plan(false, restored, old({ users })).action).toBe('seed')
  expect(plan(true, restored, old({ users, revision: 7 })).keptAccess.users).toEqual(users)
  expect(plan(true, restored, old({ users: [user('ann', 'hash')] })).keptAccess).toBeDefined()
})
