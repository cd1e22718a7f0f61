import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { connect } from '../../../../src/client/index.js'
import { MetastoreCluster } from '../../../../src/embed/testing/metastore-cluster.js'
import { remedyIn } from '../../../remedies/printed.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

/** Returns the exit code and both outputs. */
async function topic(endpoints: readonly string[], words: string, variables = {}) {
  const printed = { out: '', problems: '' }
  const stdout = { write: (text: string) => (printed.out += text) }
  const stderr = { write: (text: string) => (printed.problems += text) }
  const argv = ['node', 'metastore', 'topic', ...words.split(' ')]
  const env = { ETCDCTL_ENDPOINTS: endpoints.join(), ...variables }
  const code = await runCommand({ argv, env, stdout, stderr } as never)
  return { code, ...printed }
}

test('describes and deletes a topic while a broker is down', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const { name, endpoints } = await cluster.leader()
  const run = async (words: string) => {
    const { code, out, problems } = await topic(endpoints, words)
    expect([code, problems]).toEqual([0, ''])
    return out
  }
  await run('create orders --replicas 3')
  const down = cluster.members.find((member) => member.name !== name)?.name ?? ''
  await cluster.kill(down)
  await expect
    .poll(() => run('describe orders'), { timeout: 10_000 })
    .toContain('; under-replicated')
  expect(await run('delete orders')).toMatch(
    new RegExp(`^deleted topic orders with 1 partition\n  broker ${down} .* will clean up later`),
  )
})

test('a restricted user gets three copies by default, and can add copies later', async () => {
  const keys = ['__metastore/topics/']
  const users = { root: { password: 'secret' }, ann: { password: 'hers', roles: ['writer'] } }
  const auth = { bcryptCost: 4, users, roles: { writer: { read: keys, write: keys } } }
  await using cluster = await MetastoreCluster.create(3, { auth })
  const { endpoints } = await cluster.leader()
  const run = (words: string, variables = {}) =>
    topic(endpoints, `${words} --user ann:hers`, variables)
  expect(await run('create scratch --replicas 1')).toMatchObject({ code: 0, problems: '' })
  expect((await run('create none --replicas 0')).problems).toContain('must be between 1 and')
  await run('create orders --replicas 1')
  const remedy = 'alter orders --replicas 3'
  expect((await run(`${remedy} --dry-run`)).out).toContain('replicas from 1 to 3')
  expect((await run(remedy)).code).toBe(0)
  await expect
    .poll(() => run('reassignments orders'), { timeout: 10_000 })
    .toMatchObject({ out: 'no reassignments in progress\n' })
  await run('alter orders retention.ms=-1', { ETCDCTL_REPLICAS: '1' })
  expect(await run('create orders --replicas 3')).toMatchObject({ code: 0, problems: '' })
  expect(await run('create orders')).toMatchObject({ code: 0, problems: '' })
  for (const other of ['--replicas 1', '--partitions 2']) {
    expect((await run(`create orders ${other}`)).problems).toContain('already exists')
  }

  await using client = connect(endpoints, { user: 'ann', password: 'hers' })
  await client.topics.create('scratch', { replicas: 1 })
  expect(await client.topics.create('orders')).toMatchObject({ replicas: 3 })
  expect((await client.topics.create('jobs')).partitions[0].replicas).toHaveLength(3)
  await client.topics.create('visits', { replicas: 1 })
  await client.topics.alter('visits', { replicas: 3 })
  const first = async () => (await client.topics.describe('visits')).partitions[0]
  await expect.poll(first, { timeout: 10_000 }).not.toHaveProperty('movingTo')
  expect((await first())?.replicas).toHaveLength(3)
})

test('reads past a lost partition, and accepts a loss', async () => {
  await using folder = await temporaryFolder('topic-loss')
  const options = { name: 'a', dataDirectory: folder.path }
  {
    await using before = await createMetastore(options)
    await topic(before.endpoints, 'create orders --partitions 2')
    await topic(before.endpoints, 'append orders gone')
  }
  await rm(join(folder.path, 'partitions'), { recursive: true })
  await using server = await createMetastore(options)
  const run = (words: string) => topic(server.endpoints, words)
  const remedy = 'metastore topic accept-loss orders --partition 0\n'
  const { problems } = await run('read orders --partition 0')
  const accept = remedyIn(problems, 'accept-partition-loss').command('topic')
  expect(
    remedyIn((await run('describe orders')).out, 'accept-described-loss').command('topic'),
  ).toBe(accept)
  expect((await run('accept-loss orders --partition 1 --dry-run')).out).toMatch(/^would accept/)
  expect((await run('accept-loss orders --partition 1')).out).toMatch(
    /^accepted data loss .*\n {2}lost on a: .*partitions.*\n {2}no records survive\n/,
  )
  await run('append orders kept --partition 1')
  expect(await run('read orders')).toEqual({
    code: 1,
    out: 'kept\n',
    problems: expect.stringContaining(`${remedy}metastore: the output is incomplete: 1 partition`),
  })
  const incomplete = await run('read orders --json')
  expect([incomplete.code, JSON.parse(incomplete.out)]).toEqual([
    1,
    [{ partition: 1, offset: 0, value: 'kept' }],
  ])
  expect(JSON.parse((await run(`${accept.replace('topic ', '')} --json`)).out)).toMatchObject({
    partition: 0,
    lost: [{ id: expect.stringMatching(/^[0-9a-f]{16}$/), name: 'a', condition: 'lost' }],
  })
})
