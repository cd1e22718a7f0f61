import { expect, test } from 'vitest'
import { credentialsOf, identity, methodPermissions } from '../../../src/api/grpc/permissions.js'
import { program } from '../../../src/base/caller.js'
import { inProcessPeer } from '../../../src/net/rpc/in-process-peer.js'

const peer = { address: '127.0.0.1:1', certificate: { subject: { CN: 'app' } } }
const contextWith = (headers = {}) => ({ peer, metadata: (name) => headers[name] })
const methodOf = (name, kind = 'unary') => ({
  kind,
  path: name.startsWith('/') ? name : `/etcdserverpb.${name}`,
})
const auth = {
  identify: (credentials) => ({ user: credentials().commonName }),
  identifyStream: () => ({ user: 'stream' }),
  catchUp: () => undefined,
  untilCurrent: async () => {},
}

test.each([
  [{}, { commonName: 'app' }],
  [{ token: 'a', authorization: 'b' }, { token: 'a' }],
  [{ authorization: 'Bearer b' }, { token: 'b' }],
  [{ token: 'Bearer a', authorization: 'Bearer b' }, { token: 'a' }],
  [{ token: 'Bearer Bearer a' }, { token: 'Bearer a' }],
  [{ token: 'bearer a' }, { token: 'bearer a' }],
  [{ token: 'Bearer ' }, { token: '' }],
  [{ authorization: 'aBearer b' }, { token: 'aBearer b' }],
])('the credentials of a client with a certificate and the headers %j', (headers, expected) => {
  expect(credentialsOf(contextWith(headers))).toEqual(expected)
})

test.each([
  ['a read', methodOf('KV/Range'), peer, { user: 'app' }],
  [
    'a write',
    methodOf('KV/Put'),
    peer,
    { user: 'app', certificateName: 'app', address: '127.0.0.1', isImport: false },
  ],
  ['a stream', methodOf('Watch/Watch', 'bidi'), peer, { user: 'stream' }],
  ['an in-process read', methodOf('KV/Range'), inProcessPeer, program],
])('the caller of %s', async (_, method, peer, expected) => {
  const context = { ...contextWith(), peer }
  await identity({ auth })(method).onCall(context)
  expect(context.caller).toEqual(expected)
})

test('a token is looked up again once the member has caught up', async () => {
  const users = new Map()
  const lagging = {
    identify: (credentials) => ({ user: users.get(credentials().token) }),
    catchUp: async (_, token) => users.set(token(), 'alice'),
  }
  const context = contextWith({ token: 'new' })
  await identity({ auth: lagging })(methodOf('KV/Range')).onCall(context)
  expect(context.caller).toEqual({ user: 'alice' })
})

test.each([
  ['/grpc.health.v1.Health/Check', []],
  ['KV/Range', []],
  ['Maintenance/Status', ['user app']],
  ['Cluster/MemberRemove', ['root app']],
  ['KV/WithoutRow', ['root app']],
])('before its handler, %s requires %j', async (name, expected) => {
  const required = []
  const require = (permission, { caller }) => void required.push(`${permission} ${caller.user}`)
  const context = { ...contextWith(), caller: { user: 'app' } }
  await methodPermissions({ auth: { ...auth, require } })(methodOf(name))?.onCall(context)
  expect(required).toEqual(expected)
})
