import { expect, onTestFinished, test } from 'vitest'
import { identityOf } from '../../../src/base/budgets/fair-queue.js'
import { anonymous } from '../../../src/base/caller.js'
import { clientOf } from '../../../src/net/rpc/client-id.js'
import { JsonWebTokens } from '../../../src/store/auth/json-web-tokens.js'
import { openMemberStore } from '../../support/member-store.js'
import { bytes } from '../../support/requests.js'
import { turnOnAuth } from '../../support/users.js'

const as = (user: string) => ({ caller: { ...anonymous, user } })

async function start(jsonWebTokens?: JsonWebTokens) {
  const store = await openMemberStore({ jsonWebTokens })
  onTestFinished(() => store.close())
  await turnOnAuth(store)
  await store.auth.changeUser({ name: 'ann', own: ['t/'] }, as('root'))
  return store.auth
}

test.each(['simple', 'JWT'])(
  "an owner's users take turns as one, with a %s token or a certificate",
  async (kind) => {
    const settings = { signMethod: 'HS256', privateKey: bytes('secret'), ttlMs: 600_000 }
    const auth = await start(kind === 'JWT' ? new JsonWebTokens(settings) : undefined)
    const password = 'hers'
    for (const [name, actor] of Object.entries({ 't/1': 'ann', 't/2': 'ann', 't/3': 'root' }))
      await auth.changeUser({ name, create: true, password }, as(actor))
    const peer = { address: '127.0.0.1:1', certificate: undefined }
    const expected = { 't/1': 'team t/', 't/2': 'team t/', 't/3': 'user t/3', ann: 'user ann' }
    for (const [name, identity] of Object.entries(expected)) {
      const { token } = await auth.authenticate({ name, password })
      const callers = [
        auth.identify(() => ({ token })),
        auth.identifyStream(() => ({ token })),
        auth.identify(() => ({ commonName: name })),
      ]
      for (const caller of callers) expect(identityOf(clientOf(peer, caller))).toBe(identity)
    }
  },
)

test("a forwarded request is rejected once its user's token claims have changed", async () => {
  const auth = await start()
  const bind = (value: string) => ({
    name: 't/ci',
    binding: { issuer: 'https://ci.example', claims: [{ name: 'ref', value }] },
  })
  await auth.changeUser({ ...bind('main'), create: true }, as('ann'))
  const admission = auth.admissionOf(as('t/ci').caller)
  await auth.change({ roleAdd: { name: 'unrelated' } })
  auth.confirm(admission, 'user')
  await auth.changeUser(bind('release'), as('ann'))
  expect(() => auth.confirm(admission, 'user')).toThrow('invalid auth token')
})
