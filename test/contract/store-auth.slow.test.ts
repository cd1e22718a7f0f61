import { expect, test } from 'vitest'
import { anonymous } from '../../src/base/caller.js'
import type { Store } from '../../src/store/index.js'
import type { WatchResponse } from '../../src/wire/index.js'
import { bytes, putOp, rejection, txnOp } from '../support/requests.js'
import { StoreFixture, storeKinds } from '../support/store-fixture.js'
import { logIn, turnOnAuth } from '../support/users.js'
import { waitFor } from '../support/wait-for.js'

for (const kind of storeKinds) {
  test(`users, roles and permissions survive a restart, but tokens do not: ${kind}`, async () => {
    const fixture = await StoreFixture.create(kind)
    try {
      await turnOnAuth(fixture.store)
      if (kind !== 'volatile memory') await fixture.restart()
      const { store } = fixture
      const caller = await logIn(store, 'ann', 'hers')
      await store.put({ key: bytes('a/1') }, { caller })
      expect(await rejection(store.put({ key: bytes('b') }, { caller }))).toBe('permission-denied')
      expect(await rejection(store.range({ key: bytes('b') }, { caller }))).toBe(
        'permission-denied',
      )
      const nobody = { caller: anonymous }
      expect(await rejection(store.put({ key: bytes('a') }, nobody))).toBe('user-name-empty')
      expect(await rejection(store.range({ key: bytes('a') }, nobody))).toBe('user-name-empty')
      expect(await rejection(logIn(store, 'ann', 'his'))).toBe('login-failed')
      expect(await rejection(logIn(store, 'bob', 'his'))).toBe('login-failed')
      // The embedding program has full access.
      await store.put({ key: bytes('b') })
      expect(fixture.backgroundErrors).toEqual([])
    } finally {
      await fixture.dispose()
    }
  })
}

test('a password change invalidates tokens, and losing permission cancels watches', async () => {
  const fixture = await StoreFixture.create('volatile memory')
  try {
    const { store } = fixture
    await turnOnAuth(store)
    const { token } = await store.auth.authenticate({ name: 'ann', password: 'hers' })
    const identify = () => store.auth.identify(() => ({ token }))
    const seen: WatchResponse[] = []
    const sink = { send: (response: WatchResponse) => seen.push(response) > 0 }
    const watches = store.watch(sink, { caller: identify() })
    watches.create({ key: bytes('a'), rangeEnd: bytes('b') })
    watches.create({ key: bytes('a'), rangeEnd: bytes('c') })
    await waitFor('the denial', () => seen.length === 2)
    expect(seen.map(({ canceled }) => canceled)).toEqual([false, true])
    await store.auth.change({ userRevokeRole: { name: 'ann', role: 'a' } })
    expect(seen.at(-1)).toMatchObject({
      canceled: true,
      watchId: 0n,
      cancelReason: 'rpc error: code = PermissionDenied desc = etcdserver: permission denied',
    })
    await store.put({ key: bytes('a') })
    expect(seen).toHaveLength(3)
    watches.close()

    const change = { name: 'ann', password: 'new', hashedPassword: '' }
    await store.auth.change({ userChangePassword: change })
    const late = store.put({ key: bytes('a') }, { caller: identify() })
    expect(await rejection(late)).toBe('invalid-auth-token')
  } finally {
    await fixture.dispose()
  }
})

test('a write authorized before a role change is rechecked, and applied if still permitted', async () => {
  const fixture = await StoreFixture.create('volatile memory')
  try {
    const { store } = fixture
    await turnOnAuth(store)
    const caller = await logIn(store, 'ann', 'hers')
    /** Proposes the change, then the write before the change is applied. */
    const writeAfter = async (request: Parameters<Store['auth']['change']>[0]) => {
      const { authRevision } = store.auth.status()
      const changed = store.auth.change(request)
      for (let microtask = 0; microtask < 10; microtask++) await undefined
      expect(store.auth.status().authRevision).toBe(authRevision)
      const nested = txnOp({ success: [putOp('a', '1')] })
      const written = store.txn({ success: [nested] }, { caller })
      await Promise.allSettled([changed, written])
      return written
    }
    expect(await writeAfter({ roleAdd: { name: 'new' } })).toMatchObject({
      header: { revision: 2 },
    })
    const denied = writeAfter({ userRevokeRole: { name: 'ann', role: 'a' } })
    expect(await rejection(denied)).toBe('permission-denied')
    expect((await store.range({ key: bytes('a') })).kvs[0]?.version).toBe(1)
  } finally {
    await fixture.dispose()
  }
})

test('a reader that loses permission mid-read sees no later writes', async () => {
  const fixture = await StoreFixture.create('level')
  try {
    const { store } = fixture
    await turnOnAuth(store)
    await store.put({ key: bytes('a'), value: bytes('old') })
    const caller = await logIn(store, 'ann', 'hers')
    const range = { key: bytes('a'), rangeEnd: bytes('b') }
    const seen = new Set<string>()
    const readUntilRefused = async () => {
      for (;;)
        for (const { value } of (await store.range(range, { caller })).kvs) seen.add(`${value}`)
    }
    const readers = Array.from({ length: 50 }, () => rejection(readUntilRefused()))
    const pieces = store.rangeStream(range, { caller })[Symbol.asyncIterator]()
    const begun = await pieces.next()
    await store.auth.change({ userRevokeRole: { name: 'ann', role: 'a' } })
    await store.put({ key: bytes('a'), value: bytes('new') })
    expect(new Set(await Promise.all(readers))).toEqual(new Set(['permission-denied']))
    expect([...seen]).toEqual(['old'])
    expect(begun.value?.kvs.map(({ value }: { value: Buffer }) => `${value}`)).toEqual(['old'])
    await pieces.return?.()
    expect(
      await rejection(store.rangeStream(range, { caller })[Symbol.asyncIterator]().next()),
    ).toBe('permission-denied')
  } finally {
    await fixture.dispose()
  }
})
