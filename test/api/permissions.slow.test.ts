import { type ClientHttp2Session, connect } from 'node:http2'
import type { JsonObject } from '@bufbuild/protobuf'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { folders } from '../../src/topics/controller/metadata/metadata-schema.js'
import { methodRows } from '../../src/wire/methods.js'
import { Authority, writeIdentity } from '../support/certificates.js'
import { serveMember } from '../support/served-member.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { type Outcome, sendGrpc, sendJson } from './permissions/requests.js'
import {
  appKeys,
  base64,
  type CallerName,
  callers,
  leases,
  samples,
  secret,
  secretKey,
} from './permissions/samples.js'

const denial = /permission denied|user name is empty/
const resources: AsyncDisposable[] = []
/** Each caller's connections to the two members: the leader and its follower. */
const sessions = {} as Record<CallerName, ClientHttp2Session[]>
const keysUnder = (folder: string) => ({
  key: base64(folder),
  range_end: base64(`${folder.slice(0, -1)}0`),
})

async function asRoot(route: string, request: JsonObject = {}, session = sessions.root[0]) {
  const { isOk, text } = await sendJson(session, route, request)
  expect(isOk, `${route}: ${text}`).toBe(true)
  return { ...JSON.parse(text), header: undefined }
}

async function startMembers(): Promise<void> {
  const folder = await temporaryFolder('permissions')
  resources.push(folder)
  const authority = await Authority.create()
  const ca = writeIdentity(folder.path, 'ca', authority.identity)
  const own = writeIdentity(folder.path, 'member', await authority.issue())
  const ports = await freePorts(6)
  const url = (scheme: string) => `${scheme}://127.0.0.1:${ports.pop()}`
  const specs = ['a', 'b'].map((name) => ({
    name,
    peer: url('http'),
    plain: url('http'),
    secure: url('https'),
  }))
  const starts = specs.map(({ name, peer, plain, secure }) =>
    serveMember(
      `--name=${name}`,
      '--data-dir',
      `${folder.path}/${name}`,
      `--initial-cluster=${specs.map((each) => `${each.name}=${each.peer}`).join()}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--listen-client-urls=${plain},${secure}`,
      `--advertise-client-urls=${secure}`,
      `--cert-file=${own.cert}`,
      `--key-file=${own.key}`,
      `--trusted-ca-file=${ca.cert}`,
      '--client-cert-auth',
      '--bcrypt-cost=4',
    ),
  )
  resources.push(...(await Promise.all(starts)))
  for (const name of callers) {
    const tls = { ...(await authority.issue({ commonName: name })), ca: authority.identity.cert }
    sessions[name] = specs.map(({ plain, secure }) =>
      name === 'anonymous' ? connect(plain) : connect(secure, tls),
    )
  }
}

async function addUser(name: string, permType: string, prefixes: readonly string[]) {
  await asRoot('auth/user/add', { name, password: name })
  await asRoot('auth/role/add', { name })
  await asRoot('auth/user/grant', { user: name, role: name })
  for (const prefix of prefixes) {
    await asRoot('auth/role/grant', { name, perm: { permType, ...keysUnder(prefix) } })
  }
}

beforeAll(async () => {
  await startMembers()
  const prefixes = ['app/', '__metastore/']
  await addUser('root', 'READWRITE', [])
  await addUser('writer', 'READWRITE', prefixes)
  await addUser('reader', 'READ', prefixes)
  await addUser('unrelated', 'READWRITE', ['other/'])
  await addUser('removed', 'READWRITE', prefixes)
  await asRoot('auth/user/delete', { name: 'removed' })
  await asRoot('metastore/topics/create', { name: 'events', partitions: 1, replication_factor: 1 })
  await asRoot('metastore/topics/append', { topic: 'events', records: [base64(secret)] })
}, 60_000)

// Restores what permitted requests have removed.
beforeEach(async () => {
  await asRoot('auth/enable')
  for (const ID of Object.values(leases))
    await sendJson(sessions.root[0], 'lease/grant', { ID, TTL: 600 })
  await asRoot('kv/put', { key: secretKey, value: base64(secret), lease: leases.withKey })
})

afterAll(async () => {
  for (const session of Object.values(sessions).flat()) session.destroy()
  for (const resource of resources.reverse()) await resource[Symbol.asyncDispose]()
}, 60_000)

/** What a request could change. Reading it also brings both members up to date. */
function clusterState() {
  return Promise.all([
    ...sessions.root.map((session) => asRoot('kv/range', appKeys, session)),
    asRoot('kv/range', keysUnder(folders.topics)),
    asRoot('lease/leases').then((response) => new Set(response.leases)),
    asRoot('auth/status'),
    asRoot('metastore/rules/list'),
    asRoot('cluster/member/list'),
    asRoot('maintenance/alarm'),
    asRoot('metastore/topics/read', { topic: 'events' }),
  ])
}

/** Sends the request as each caller to each member, over gRPC and every JSON route. */
async function* outcomes(
  names: readonly CallerName[],
  path: string,
  request: JsonObject,
): AsyncGenerator<Outcome & { readonly name: CallerName }> {
  for (const name of names) {
    for (const session of sessions[name]) {
      yield { name, ...(await sendGrpc(session, path, request)) }
      for (const route of methodRows.get(path)?.routes ?? []) {
        yield { name, ...(await sendJson(session, route, request)) }
      }
    }
  }
}

test('every RPC has a sample request', () => {
  expect(new Set(samples.map(({ path }) => path))).toEqual(new Set(methodRows.keys()))
})

for (const { title, path, first, request, error } of samples) {
  test(`${title} is permitted from ${first} up`, async () => {
    const rank = callers.indexOf(first)
    const before = await clusterState()
    for await (const { name, text } of outcomes(callers.slice(0, rank), path, request)) {
      expect(text, name).toMatch(denial)
      expect(text, name).not.toMatch(new RegExp(`${secret}|${base64(secret)}`))
    }
    expect(await clusterState()).toEqual(before)

    for await (const { name, isOk, text } of outcomes(callers.slice(rank), path, request)) {
      expect(text, name).not.toMatch(denial)
      expect(isOk || error?.test(text), `${name}: ${text}`).toBe(true)
      const mayRead = callers.indexOf(name) >= callers.indexOf('reader')
      if (!mayRead) expect(text, name).not.toContain(base64(secret))
    }
  })
}
