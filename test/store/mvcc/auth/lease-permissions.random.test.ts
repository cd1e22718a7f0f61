import * as fc from 'fast-check'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { anonymous } from '../../../../src/base/caller.js'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { AuthorizedReads, KeySet, KeyValueState } from '../../../../src/store/mvcc/index.js'
import { KeyRecords } from '../../../../src/store/mvcc/key-index/key-records.js'
import {
  AuthEnableRequest,
  AuthUserAddRequest,
  ChangeAuth,
  Command,
  CommandHeader,
  PermissionType,
} from '../../../../src/wire/index.js'
import { cases } from '../../../support/effort.js'
import { bytes, operation } from '../state-harness.js'

const { READ, WRITE, READWRITE } = PermissionType

/** A state with authentication, leases 1 and 2, and the users root and ann. */
class Setup {
  #index = 0

  private constructor(readonly state: KeyValueState) {}

  static async open(): Promise<Setup> {
    const setup = new Setup(await KeyValueState.open(new MemoryEngine()))
    for (const name of ['root', 'ann']) {
      await setup.change({ userAdd: AuthUserAddRequest.create({ name }) })
      await setup.change({ roleAdd: { name } })
      await setup.change({ userGrantRole: { user: name, role: name } })
    }
    await setup.change({ enable: AuthEnableRequest.create() })
    for (const lease of [1n, 2n]) await setup.apply(operation.grant(lease))
    return setup
  }

  /** Returns whether the command changed any keys. */
  async apply(command: Command, user = 'root'): Promise<boolean> {
    const { revision } = this.state
    await this.state.apply(++this.#index, 1, { ...command, header: CommandHeader.create({ user }) })
    this.state.commit()
    return this.state.revision > revision
  }

  change(init: Partial<ChangeAuth>): Promise<boolean> {
    return this.apply(Command.create({ changeAuth: ChangeAuth.create(init) }))
  }

  grant(key: string, rangeEnd: string, permType: PermissionType): Promise<boolean> {
    const perm = { permType, key: bytes(key), rangeEnd: bytes(rangeEnd) }
    return this.change({ roleGrantPermission: { name: 'ann', perm } })
  }

  async attach(count: number): Promise<void> {
    for (let key = 0; key < count; key++) await this.apply(operation.put(`a${key}`, '', 1n))
  }

  permits(user: string, permission: Parameters<KeyValueState['auth']['require']>[1]): boolean {
    try {
      this.state.auth.require({ ...anonymous, user }, permission)
      return true
    } catch {
      return false
    }
  }
}

afterEach(() => vi.restoreAllMocks())

describe('the permission check on the keys of a lease', () => {
  test.each(['root', 'ann'])('costs %s the same at ten times the keys', async (user) => {
    async function operationsAt(keys: number): Promise<number> {
      const setup = await Setup.open()
      await setup.grant('a', 'b', READWRITE)
      await setup.attach(keys)
      await setup.apply(operation.put('a0', '', 1n), user)
      const spies = [vi.spyOn(KeyRecords.prototype, 'key'), vi.spyOn(KeySet.prototype, 'covers')]
      for (const key of ['a0', 'a1', 'a-new']) {
        await setup.change({ roleAdd: { name: key } })
        expect(await setup.apply(operation.put(key, '', 1n), user)).toBe(true)
        expect(setup.permits(user, { lease: 1n, leaseAccess: 'write' })).toBe(true)
      }
      const count = spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0)
      vi.restoreAllMocks()
      return count
    }
    expect(await operationsAt(200)).toBe(await operationsAt(20))
  })

  test('agrees with checking each key, after any changes to keys and permissions', async () => {
    const letter = fc.constantFrom('a', 'b', 'c')
    const after = (start: string): string => String.fromCharCode(start.charCodeAt(0) + 1)
    const step = fc.oneof(
      fc.tuple(letter, fc.nat(1), fc.constantFrom(0n, 1n, 1n, 2n)).map(
        ([start, end, lease]) =>
          (setup: Setup) =>
            setup.apply(operation.put(start + end, '', lease)),
      ),
      letter.map(
        (start) => (setup: Setup) => setup.apply(operation.deleteRange(`${start}0`, `${start}2`)),
      ),
      fc.tuple(letter, fc.constantFrom(READ, WRITE, READWRITE)).map(
        ([start, type]) =>
          (setup: Setup) =>
            setup.grant(start, after(start), type),
      ),
      fc.constantFrom(
        (setup: Setup) => setup.apply(operation.deleteThenKeepValue('b')),
        (setup: Setup) =>
          setup.apply(operation.revoke(1n)).then(() => setup.apply(operation.grant(1n))),
        (setup: Setup) => setup.change({ userRevokeRole: { name: 'ann', role: 'ann' } }),
        (setup: Setup) => setup.change({ userGrantRole: { user: 'ann', role: 'ann' } }),
      ),
    )
    const property = fc.property(fc.array(step, { maxLength: 30, size: 'max' }), async (steps) => {
      const setup = await Setup.open()
      await setup.grant('a', 'b', READWRITE)
      await setup.attach(20)
      for (const run of steps) {
        await run(setup)
        const keys = setup.state.attachedKeys(1n).map(String)
        for (const user of ['ann', 'unknown', '']) {
          for (const access of ['read', 'write'] as const) {
            const expected = keys.every((start) =>
              setup.permits(user, { access, keys: { start, end: `${start}\0` } }),
            )
            expect(setup.permits(user, { lease: 1n, leaseAccess: access })).toBe(expected)
          }
        }
      }
    })
    await fc.assert(property, { numRuns: cases(20) })
  })

  test('follows a forbidden key that is attached and detached between puts', async () => {
    const setup = await Setup.open()
    await setup.grant('a', 'b', READWRITE)
    await setup.attach(20)
    const put = () => setup.apply(operation.put('a0', '', 1n), 'ann')
    const reads = new AuthorizedReads(setup.state, { ...anonymous, user: 'ann' })
    expect(await put()).toBe(true)
    await setup.apply(operation.put('b', '', 1n))
    expect(await put()).toBe(false)
    expect(() => reads.attachedKeys(1n)).toThrow('permission denied')
    await setup.apply(operation.put('b', '', 2n))
    expect(await put()).toBe(true)
    expect(reads.attachedKeys(1n)).toHaveLength(20)
  })
})

test('running watches are checked only after a change that can remove a permission', async () => {
  const setup = await Setup.open()
  const permissionsChanged = vi.fn()
  const ignore = (): void => {}
  setup.state.auth.listen({
    permissionsChanged,
    userChanged: ignore,
    allChanged: ignore,
    tokenGranted: ignore,
    tokenRevoked: ignore,
  })
  permissionsChanged.mockClear()
  await setup.change({ userAdd: AuthUserAddRequest.create({ name: 'bob' }) })
  await setup.change({ roleAdd: { name: 'bob' } })
  await setup.change({ userGrantRole: { user: 'bob', role: 'ann' } })
  await setup.grant('a', 'b', READ)
  expect(permissionsChanged).not.toHaveBeenCalled()
  await setup.grant('a', 'b', WRITE)
  expect(permissionsChanged).toHaveBeenCalledOnce()
})
