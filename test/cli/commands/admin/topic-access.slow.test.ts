import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { connect } from '../../../../src/client/index.js'
import type { Metastore } from '../../../../src/index.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'

const key = '__metastore/topics/orders'
const denied = { code: 'permission-denied' }

let server: Metastore
beforeAll(async () => {
  server = await createMetastore({ auth: { bcryptCost: 4, users: { root: { password: 'pw' } } } })
  for (const name of ['orders', 'orders-private']) {
    await run(`topic create ${name}`)
    await run(`topic append ${name} first`)
  }
})
afterAll(() => server.close())

const run = (line, user = 'root') =>
  runLine(line, { ETCDCTL_ENDPOINTS: server.endpoints.join(), ETCDCTL_USER: `${user}:pw` }, 'pw')
const add = (line) => run(`user add ${line} --password-stdin`)

function clientOf(user) {
  const client = connect(server.endpoints, { user, password: 'pw' })
  onTestFinished(() => client.close())
  return client
}

async function readableBy(user) {
  const names = ['orders', 'orders-private']
  const results = await Promise.all(names.map((name) => run(`topic read ${name}`, user)))
  return names.filter((_, index) => results[index].code === 0)
}

/** Returns the next record of a named consumer, and stores its offset. */
async function consumeOne(client, topic) {
  const consumer = client.topics.consumer(topic, { name: 'worker', autoCommit: true })
  for await (const record of consumer) {
    await consumer.commit(record)
    return record.value
  }
}

test("a topic's key grants what a producer and a consumer need, and no other topic", async () => {
  expect((await add(`shop --write ${key}`)).out).toBe(`Created user "shop": write key "${key}"\n`)
  const { err } = await add(`billing --read ${key}`)
  const [shop, billing] = [clientOf('shop'), clientOf('billing')]
  const producer = shop.topics.producer('orders')
  await producer.send('second')
  await producer.close()

  await expect(consumeOne(billing, 'orders')).rejects.toMatchObject(denied)
  const [, advised] = /also needs (.*)\n/.exec(err)
  expect(await run(`user add billing --read ${key} ${advised}`)).toMatchObject({ code: 0, err: '' })
  expect(await consumeOne(billing, 'orders')).toBe('first')
  expect(await consumeOne(billing, 'orders')).toBe('second')

  expect((await run('topic append orders x', 'billing')).err).toContain('permission denied')
  for (const [user, client] of Object.entries({ shop, billing })) {
    expect(await readableBy(user)).toEqual(['orders'])
    for (const line of [
      'topic append orders-private x',
      'topic describe orders-private',
      'topic delete orders-private',
      'topic create orders2',
      'topic list',
      `get ${key}-private`,
      'put __consumers/orders-private/worker x',
    ]) {
      expect((await run(line, user)).err, line).toContain('permission denied')
    }
    await expect(consumeOne(client, 'orders-private')).rejects.toMatchObject(denied)
  }
})

test('the writer of a topic can create, change and delete it', async () => {
  await add('owner --write __metastore/topics/own')
  for (const line of ['create own', 'alter own --partitions 2', 'quorum own', 'delete own']) {
    expect((await run(`topic ${line}`, 'owner')).code, line).toBe(0)
  }
})

test('remove revokes the key', async () => {
  await add(`gone --read ${key}`)
  expect(await run(`user remove gone --read ${key}`)).toEqual({
    code: 0,
    out: `Revoked read key "${key}" from user "gone"\n`,
    err: '',
  })
  expect(await readableBy('gone')).toEqual([])
})

test.each(['read', 'write'])(
  '--%s with --force grants the prefix, and says how to narrow it',
  async (access) => {
    const endpoints = `--endpoints ${server.endpoints}`
    const { code, out, err } = await add(`${access} --${access} ${key} --force ${endpoints}`)
    expect([code, out]).toEqual([0, `Created user "${access}": ${access} "${key}"\n`])
    expect(err).toContain('every topic whose name starts with "orders"')
    expect(await readableBy(access)).toEqual(['orders', 'orders-private'])
    const [, revoke, grant] = /run: metastore (.*) && metastore (.*)/.exec(err)
    for (const command of [revoke, grant]) expect(command).toContain(endpoints)
    const revoked = `Revoked ${access} "${key}" from user "${access}"\n`
    expect(await run(revoke)).toEqual({ code: 0, out: revoked, err: '' })
    expect((await run(grant)).err).not.toContain('warning')
    expect(await readableBy(access)).toEqual(['orders'])
  },
)

test('a user with both the prefix and the key loses both at once', async () => {
  await add(`both --read ${key} --force`)
  expect((await run(`user add both --read ${key}`)).err).toContain('every topic whose name')
  expect(await run(`user remove both --read ${key}`)).toMatchObject({ code: 0, err: '' })
  expect(await readableBy('both')).toEqual([])
})

test.each([
  ['slash', `${key}/`, 0],
  ['star', `${key}*`, 2],
  ['pattern', `${key}/*`, 2],
])('the advice on a %s after the key grants that topic', async (user, prefix, code) => {
  const result = await add(`${user} --read ${prefix}`)
  expect(result.code).toBe(code)
  expect(await readableBy(user)).toEqual([])
  const [, advised] = /covers no topic; for the topic "orders", use "(.*)"/.exec(result.err)
  await add(`${user} --read ${advised}`)
  expect(await readableBy(user)).toEqual(['orders'])
})

test.each([
  ['__metastore/topics/a,b', 'invalid topic name "a,b"'],
  ['__metastore/topics/*', 'use "__metastore/topics/"'],
  ['__metastore/topics', 'use "__metastore/topics/"'],
  [`app/${key}`, `use "app/${key}/"`],
  ['a-prefix-as-long-as-the-folder', 'add --force'],
])('%s names no topic', async (prefix, problem) => {
  const result = await add(`none --read ${prefix}`)
  expect(result).toEqual({ code: 2, out: '', err: expect.stringContaining(problem) })
})

test('the whole folder covers every topic, and the list', async () => {
  expect((await add('all --read __metastore/topics/')).err).toBe('')
  expect(await readableBy('all')).toEqual(['orders', 'orders-private'])
  expect((await run('topic list', 'all')).code).toBe(0)
})

test('topic consumers shows the lag in every namespace that the user may read', async () => {
  await run('topic create jobs')
  expect((await run('topic consumers jobs')).out).toBe('no named consumers found\n')
  await run('topic append jobs a b c')
  const root = clientOf('root')
  for (const client of [root, root, root.namespace('café/')]) await consumeOne(client, 'jobs')
  await root.put('__consumers/jobs/note', 'not offsets')
  expect(await run('topic consumers jobs')).toMatchObject({
    err: '',
    out:
      'CONSUMER  NAMESPACE  PARTITION  OFFSET  END  LAG  NOTE\n' +
      'worker    -          0          2       3    1    -\n' +
      'worker    café/      0          1       3    2    -\n',
  })

  await add('monitor --read __metastore/topics/jobs --read café/__consumers/jobs/')
  const { out, err } = await run('topic consumers jobs --json', 'monitor')
  const partitions = [{ partition: 0, offset: 1, endOffset: 3, lag: 2, expired: 0 }]
  expect(JSON.parse(out)).toEqual([{ namespace: 'café/', name: 'worker', lag: 2, partitions }])
  expect(err).toContain('only consumers whose offsets you may read')
  expect((await run('topic consumers orders', 'monitor')).err).toContain('permission denied')
  expect((await run('topic consumers missing')).err).toContain('does not exist')
})
