import { describe, expect, test } from 'vitest'
import { JsonWebTokens } from '../../../src/store/auth/json-web-tokens.js'
import { Logins } from '../../../src/store/auth/logins.js'
import { settled } from '../../support/fake-clock.js'
import { RecordingSink } from '../../support/recording-sink.js'
import { bytes } from '../../support/requests.js'
import { turnOnAuth } from '../../support/users.js'
import { StoreCluster } from '../store-cluster.js'

const passwords = {
  hash: async (password: string) => `hash of ${password}`,
  matches: async (password: string, hash: string) => hash === `hash of ${password}`,
  close: async () => {},
}
const ann = { name: 'ann', password: 'hers', hashedPassword: '' }

describe.each(['simple', 'JWT'])('a stream with a %s token', (kind) => {
  async function start() {
    let dateMs = 0
    const settings = { signMethod: 'HS256', privateKey: bytes('secret'), ttlMs: 2000 }
    const jsonWebTokens =
      kind === 'JWT' ? new JsonWebTokens({ ...settings, dateMs: () => dateMs }) : undefined
    const cluster = await StoreCluster.start({ passwords, jsonWebTokens, tokenTtlMs: 2000 }, 1)
    const store = await cluster.leader()
    await cluster.wait(turnOnAuth(store))
    const { token } = await cluster.wait(store.auth.authenticate(ann))
    return {
      [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
      async change(...changes) {
        for (const change of changes) await cluster.wait(store.auth.change(change))
      },
      async expire() {
        dateMs += 3000
        await cluster.wait(new Promise((resolve) => cluster.clock.schedule(3000, resolve)))
        expect(store.auth.identify(() => ({ token })).user).toBeUndefined()
      },
      /** Returns a function that creates a watch on the new stream. */
      open() {
        const sink = new RecordingSink()
        const stream = store.watch(sink, { caller: store.auth.identifyStream(() => ({ token })) })
        return async (key = 'a') => {
          stream.create({ key: bytes(key) })
          await cluster.wait(store.readIndex().then(settled))
          return sink.responses.at(-1).cancelReason || 'created'
        }
      },
    }
  }

  test('outlives the token, with the current permissions', async () => {
    await using setup = await start()
    const watch = setup.open()
    await setup.expire()
    await setup.change({ roleAdd: { name: 'other' } }, { disable: {} }, { enable: {} })
    expect(await watch()).toBe('created')
    expect(await watch('b')).toContain('permission denied')
    await setup.change({ userRevokeRole: { name: 'ann', role: 'a' } })
    expect(await watch()).toContain('permission denied')
  })

  test.each([
    ['a password change', [{ userChangePassword: { ...ann, password: 'new' } }]],
    [
      'a password change while auth is disabled',
      [{ disable: {} }, { userChangePassword: { ...ann, password: 'new' } }, { enable: {} }],
    ],
    [
      're-creating the user',
      [
        { userDelete: { name: 'ann' } },
        { userAdd: ann },
        { userGrantRole: { user: 'ann', role: 'a' } },
      ],
    ],
  ])('does not survive %s', async (_, changes) => {
    await using setup = await start()
    const watch = setup.open()
    await setup.change(...changes)
    expect(await watch()).toMatch(/invalid auth token|revision of auth store is old/)
    await setup.expire()
    expect(await watch()).toContain('invalid auth token')
  })

  test('is rejected if the token was invalid when it opened', async () => {
    await using setup = await start()
    await setup.change({ userChangePassword: { ...ann, password: 'new' } })
    expect(await setup.open()()).toMatch(/invalid auth token|revision of auth store is old/)
    await setup.expire()
    expect(await setup.open()()).toContain('invalid auth token')
  })
})

test('a snapshot keeps only the logins of users whose password is known to be unchanged', () => {
  const hashes = { same: 'x', changed: 'y', deleted: 'z', passwordless: '' }
  const table = { user: (name) => (name in hashes ? { password: bytes(hashes[name]) } : undefined) }
  const logins = new Logins()
  const held = Object.keys(hashes).map((name) => [name, logins.of(name, table)])
  hashes.changed = 'new'
  delete hashes.deleted
  logins.revokeChanged(table)
  const valid = held.filter(([name, login]) => logins.isValid(name, login))
  expect(valid.map(([name]) => name)).toEqual(['same'])
})
