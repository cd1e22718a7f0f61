import { EventEmitter } from 'node:events'
import { expect, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { connect } from '../../../../src/client/index.js'
import { MetastoreCluster } from '../../../../src/embed/testing/metastore-cluster.js'
import { serveStore } from '../../../api/grpc/served-store.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { testHost } from '../../../support/hosts.js'
import { waitFor } from '../../../support/wait-for.js'

/** On a terminal, interrupts the command after its first screen. */
async function run(endpoint: string | undefined, words: string, isTTY = false) {
  const result = { code: 0, out: '', err: '' }
  const write = (text: string) => {
    result.out += text
    if (text.includes('CLIENT')) process.emit('SIGINT')
  }
  const process = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', '--endpoints', endpoint, ...words.split(' ')],
    env: {},
    stdout: { write, isTTY, rows: 24 },
    stderr: { write: (text: string) => (result.err += text) },
  })
  result.code = await runCommand(process as never)
  return result
}

function post(endpoint: string | undefined, path: string, body: object, signal?: AbortSignal) {
  const init = { method: 'POST', body: JSON.stringify(body), signal: signal ?? null }
  return fetch(`http://${endpoint}/v3/${path}?utf8=1`, init)
}

test('top covers the gRPC and JSON clients of all members, and names a missing one', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const [first, second, third] = cluster.members.map(({ endpoints }) => endpoints[0])
  const top = async (words = 'top') => JSON.parse((await run(first, `${words} --json`)).out)
  const watching = new AbortController()
  const watch = { create_request: { key: 'jobs/', range_end: 'jobs0' } }
  const events = await post(third, 'watch', watch, watching.signal)
  await using writer = await connect(second)
  for (let i = 0; i < 10; i++) await writer.put(`jobs/large/${i}`, 'x'.repeat(1000))
  await writer.put('config/port', '80')

  const all = await top('top --sort requests')
  expect(all.prefixes).toMatchObject([{ prefix: 'jobs/', keys: 10 }, { prefix: 'config/' }])
  expect(all.clients[0]).toMatchObject({ kind: 'connection', watches: 0 })
  expect(all.clients[0].prefixes[0]).toMatchObject({ prefix: 'jobs/large/', requests: 10 })
  expect(all.clients[0].timeMs).toBeGreaterThan(0)
  const watcher = async () => (await top('top jobs/ --sort watches')).clients[0]
  await waitFor('the events', async () => (await watcher()).sentBytes > 10_000)
  expect((await watcher()).prefixes).toMatchObject([{ prefix: 'jobs/', watches: 1 }])
  expect((await top('top config/')).total).toMatchObject({ keys: 1, requests: 1, watches: 0 })
  expect(events.ok).toBe(true)
  watching.abort()
  await waitFor('the watch to close', async () => (await top()).total.watches === 0)

  const name = cluster.members[2]?.name ?? ''
  await cluster.kill(name)
  const { code, out, err } = await run(first, 'top')
  expect({ code, err }).toEqual({
    code: 0,
    err: expect.stringContaining(`${name} did not respond`),
  })
  expect(out).toMatch(/^ +10 .* {4}jobs\/large\/$/m)

  await cluster.kill(cluster.members[1]?.name ?? '')
  expect(await run(first, 'top')).toEqual({
    code: 0,
    out: expect.stringContaining('config/'),
    err: expect.stringContaining('any quotas are missing'),
  })
})

test('top counts only the requests that wrote', async () => {
  await using server = await createMetastore()
  const [endpoint] = server.endpoints
  const put = { request_put: { key: 'a/1', value: 'x'.repeat(2000) } }
  const get = { request_range: { key: 'a/1' } }
  const never = [{ key: 'a/1', target: 'VERSION', result: 'EQUAL', version: 99 }]
  await post(endpoint, 'kv/put', put.request_put)
  await post(endpoint, 'kv/txn', { success: [get, { request_txn: { success: [put] } }] })
  await post(endpoint, 'kv/range', get.request_range)
  await post(endpoint, 'kv/txn', { compare: never, success: [put], failure: [get] })
  await post(endpoint, 'kv/put', { ...put.request_put, lease: 99 })
  const { total } = JSON.parse((await run(endpoint, 'top a/ --sort written --json')).out)
  expect(total).toMatchObject({ requests: 5, writes: 2 })
  expect(Math.floor(total.writtenBytes / 1000)).toBe(4)
  const { out } = await run(endpoint, 'top a/ --sort writes')
  expect(out).toMatch(/WRITES +WRITTEN .*\n.* 2 +3\.9 KiB {2}\(total/)

  await using client = await connect(endpoint)
  await client.topics.create('jobs')
  await post(endpoint, 'metastore/topics/append', { topic: 'jobs', records: ['AAAA'] })
  await client.put('b', '1')
  expect(JSON.parse((await run(endpoint, 'top --json')).out).total.writes).toBe(4)
})

test('top needs root, names users, and escapes their text', async () => {
  await using server = await createMetastore()
  const [endpoint] = server.endpoints
  const name = 'eve\x1b[2J'
  await post(endpoint, 'auth/role/add', { name: 'root' })
  for (const user of ['root', name])
    await post(endpoint, 'auth/user/add', { name: user, password: 'p' })
  await post(endpoint, 'auth/user/grant', { user: 'root', role: 'root' })
  await post(endpoint, 'auth/enable', {})
  await run(endpoint, 'put \x1b]0;title\x07/key 1 --user root:p')
  await run(endpoint, `get secret/key --user ${name}:p`)
  expect(await run(endpoint, `top --user ${name}:p`)).toMatchObject({
    code: 1,
    out: '',
    err: expect.stringContaining('permission denied'),
  })
  expect((await post(endpoint, 'metastore/top/clients', {})).ok).toBe(false)
  const { code, out } = await run(endpoint, 'top --user root:p', true)
  expect(code).toBe(0)
  expect(out).toContain('user eve\\u001b[2J from 127.0.0.1:')
  expect(out).toContain('\\x1b]0;title\\x07/')
  expect(out).not.toContain(name)
  expect(out).not.toContain('\x07')
})

test('an owner sees only the owned prefixes', async () => {
  await using server = await createMetastore()
  const [endpoint] = server.endpoints
  for (const key of ['shop/a/1', 'shop/b', 'shopping', 'web/a', 'theirs/a'])
    await server.client.put(key, '1')
  for (const prefix of ['shop/', 'theirs/']) await run(endpoint, `quota set ${prefix} --bytes 1MB`)
  await post(endpoint, 'auth/user/add', { name: 'root', password: 'p' })
  await post(endpoint, 'auth/user/grant', { user: 'root', role: 'root' })
  const ann = { name: 'ann', create: true, password: 'p', own: ['shop/', 'web/'] }
  await post(endpoint, 'metastore/users/change', ann)
  await post(endpoint, 'auth/enable', {})
  const asAnn = (words: string) => run(endpoint, `${words} --user ann:p`)
  const { code, out, err } = await asAnn('top')
  expect(code, err).toBe(0)
  expect(out).toMatch(/total under shop\/.*shop\/a\/.*QUOTA/s)
  expect(out).not.toMatch(/shopping|theirs|CLIENT/)
  expect(err).toContain('you also own "web/"')
  const { total, clients } = JSON.parse((await asAnn('top web/ --json')).out)
  expect([total.keys, total.requests, clients]).toEqual([1, undefined, undefined])
  for (const prefix of ['shop', 'theirs/'])
    expect((await asAnn(`top ${prefix}`)).err).toContain('permission denied')
  expect((await asAnn('quota set shop/a/ --bytes 1KB')).code).toBe(0)

  const login = await post(endpoint, 'auth/authenticate', { name: 'ann', password: 'p' })
  const { token } = (await login.json()) as { token: string }
  const check = async (name: string) => {
    const init = {
      method: 'POST',
      headers: { authorization: token },
      body: JSON.stringify({ name }),
    }
    return (await fetch(`http://${endpoint}/v3/metastore/users/check-name`, init)).status
  }
  expect(await Promise.all(['shop/ci', 'shop/', 'theirs/ci'].map(check))).toEqual([200, 403, 403])
})

test('top explains a server without its methods and rejects an unknown column', async () => {
  await using served = await serveStore({ host: testHost })
  expect(await run(served.endpoint, 'top')).toMatchObject({
    code: 1,
    err: expect.stringContaining('requires metastore'),
  })
  expect((await run(served.endpoint, 'top --sort size')).code).toBe(2)
})
