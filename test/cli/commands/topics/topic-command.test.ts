import { EventEmitter } from 'node:events'
import { PassThrough, Readable, Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { TopicReader } from '../../../../src/cli/commands/topics/topic-reader.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { waitFor } from '../../../support/wait-for.js'

/** Starts `metastore topic …` against a server. */
function start(endpoints: readonly string[], words: string, stdin = Readable.from([])) {
  let printed = ''
  const stream = { write: (text: string | Buffer) => (printed += text) }
  const argv = ['node', 'metastore', 'topic', ...words.split(' '), '--endpoints', endpoints.join()]
  const process = Object.assign(new EventEmitter(), {
    argv,
    env: {},
    stdin,
    stdout: stream,
    stderr: stream,
  })
  return { process, printed: () => printed, code: runCommand(process as never) }
}

/** Returns the exit code and output. */
async function topic(endpoints: readonly string[], words: string, input = '') {
  const { code, printed } = start(endpoints, words, Readable.from([input]))
  return [await code, printed()]
}

test('creates, appends to, reads and deletes a topic', async () => {
  await using server = await createMetastore({ name: 'a' })
  const run = (words: string, input?: string) => topic(server.endpoints, words, input)
  const summary = /^orders: 2 partitions, replication factor 3, id \d+\n/
  const [code, created] = await run('create orders --partitions 2')
  expect([code, created]).toEqual([0, expect.stringMatching(summary)])
  expect(created).toContain('  partition 1: leader a, replicas on a\n')
  expect(await run('describe orders')).toEqual([0, created])
  expect(await run('list')).toEqual([0, summary.exec(String(created))?.[0]])
  expect(await run('append orders one two')).toEqual([0, 'partition 0, offset 0 to 1\n'])
  const lines = run('append orders --partition 1', 'first line\nsecond line\n')
  expect(await lines).toEqual([0, 'partition 1, offset 0 to 1\n'])
  expect(await run('read orders --partition 1')).toEqual([0, 'first line\nsecond line\n'])
  expect(await run('read orders --partition 0 --from 1')).toEqual([0, 'two\n'])
  const altered = await run('alter orders --partitions 3 retention.ms=5000')
  expect(altered[1]).toMatch(
    /^orders: 3 partitions.*\n {2}retention.ms=5000\n {2}partition 0: leader a/,
  )
  expect(await run('reassign orders a --partition 2')).toEqual([
    0,
    'no reassignments in progress\n',
  ])
  expect((await run('elect orders'))[1]).toBe(altered[1])
  expect((await run('quorum orders'))[1]).toMatch(/^partition 0: leader a, offsets 0 up to 2\n/)
  const deleted = 'deleted topic orders with 3 partitions; stopped 3 Raft groups\n'
  expect(await run('delete orders')).toEqual([0, deleted])
  expect(await run('delete orders')).toEqual([1, 'metastore: topic orders does not exist\n'])
})

test('reads every partition unless one is named', async () => {
  await using server = await createMetastore()
  const run = (words: string) => topic(server.endpoints, words)
  await run('create orders --partitions 3')
  await run('append orders a0 a1 a2')
  await run('append orders c0 c1 --partition 2')
  expect(await run('read orders')).toEqual([0, 'a0\na1\na2\nc0\nc1\n'])
  expect(await run('read orders --from 1')).toEqual([0, 'a1\na2\nc1\n'])
  expect((await run('read orders --from 1 --partition 1'))[0]).toBe(1)
  expect((await run('read orders --from 1 --partition 1 --follow'))[0]).toBe(1)
  const reader = start(server.endpoints, 'read orders --follow --from 2')
  await run('append orders b0 --partition 1')
  await run('append orders b1 b2 --partition 1')
  await run('append orders c2 --partition 2')
  const lines = () => reader.printed().split('\n').sort()
  await waitFor('all partitions are read', () => lines().length > 3)
  reader.process.emit('SIGINT')
  expect([await reader.code, lines()]).toEqual([0, ['', 'a2', 'b2', 'c2']])
  expect(await run('accept-loss orders --partition 1')).toEqual([
    1,
    'metastore: partition 1 of topic orders is not lost, so there is no loss to accept\n',
  ])
})

test('--follow fails if a restore has replaced the records that it printed', async () => {
  let log = ['a', 'b']
  const methods = {
    DescribeTopic: () => ({ topic: { topicId: 7 } }),
    Wait: () => ({ ready: [0] }),
    Read: ({ offset = 0 }) => {
      const records = log.slice(offset).map((text) => Buffer.from(text))
      const response = { records, nextOffset: log.length, endOffset: log.length, firstOffset: 0 }
      log = ['a', 'x', 'y']
      return response
    },
  }
  const store = { call: async ({ path }, request) => methods[path.split('/').at(-1)](request) }
  let printed = ''
  const process = { stdout: { write: (text) => (printed += text) } }
  const reader = new TopicReader({ store, process, topic: 'orders', partition: 0 } as never)
  await expect(reader.follow(new AbortController().signal)).rejects.toThrow(
    'partition 0 of topic orders was rewound to before offset 2',
  )
  expect(printed).toBe('a\nb\n')
})

test('a dry run creates nothing', async () => {
  await using server = await createMetastore({ name: 'a' })
  const planned = expect.stringContaining('orders: 1 partition, replication factor 3, not created')
  expect(await topic(server.endpoints, 'create orders --dry-run')).toEqual([0, planned])
  expect(await topic(server.endpoints, 'list')).toEqual([0, ''])
})

test('appends and follows lines as they arrive', async () => {
  await using server = await createMetastore()
  await topic(server.endpoints, 'create orders')
  const input = new PassThrough()
  const writer = start(server.endpoints, 'append orders', input)
  const reader = start(server.endpoints, 'read orders --follow')
  for (const line of ['one\n', 'two\n']) {
    input.write(line)
    await waitFor('the line is read', () => reader.printed().endsWith(line))
  }
  input.end()
  reader.process.emit('SIGINT')
  expect([await writer.code, await reader.code, reader.printed()]).toEqual([0, 0, 'one\ntwo\n'])
})

test('appends lines in batches, and an oversized line on its own', async () => {
  await using server = await createMetastore()
  await topic(server.endpoints, 'create orders')
  const input = `${'x'.repeat(1_100_000)}\n${'short\n'.repeat(1002)}`
  const printed = ['0', '1 to 1000', '1001 to 1002'].map((each) => `partition 0, offset ${each}\n`)
  expect(await topic(server.endpoints, 'append orders', input)).toEqual([0, printed.join('')])
})

test.each([
  [
    'burn orders',
    'topic burn: unknown command (expected one of create, list, describe, delete, alter, append, read, reassign',
  ],
  ['create', 'topic create: missing topic name'],
  ['alter orders', 'topic alter: requires --partitions or a setting'],
  ['alter orders --replicas 0', '--replicas: must be between 1 and'],
  ['alter orders --replicas 4294967297', '--replicas: must be between 1 and'],
  ['alter orders retention.ms', 'topic alter: expected NAME=VALUE, not retention.ms'],
  ['reassign orders', 'topic reassign: requires either a list of brokers or --cancel'],
  ['accept-loss orders', 'topic accept-loss: requires --partition'],
  ['delete orders now', 'topic delete: unexpected argument now'],
  ['create orders --partitions many', '--partitions: must be an integer, not many'],
  ['create orders --colour red', '--colour: unknown flag'],
])('rejects %s', async (words, problem) => {
  expect(await topic(['127.0.0.1:1'], words)).toEqual([2, expect.stringContaining(problem)])
})

test('topic access follows key permissions', async () => {
  const key = '__metastore/topics/orders'
  await using server = await createMetastore({
    auth: {
      bcryptCost: 4,
      users: {
        root: { password: 'secret' },
        ann: { password: 'hers', roles: ['writer'] },
        bob: { password: 'his', roles: ['reader'] },
      },
      roles: { writer: { read: [key], write: [key] }, reader: { read: [key] } },
    },
  })
  const run = (words: string) => topic(server.endpoints, words)
  const denied = [
    1,
    expect.stringMatching(/^metastore: etcdserver: permission denied \(user "\w+"/),
  ]
  expect(await run('create orders --user bob:his')).toEqual(denied)
  expect(await run('create secrets --user ann:hers')).toEqual(denied)
  expect((await run('create orders --user ann:hers'))[0]).toBe(0)
  expect((await run('append orders one --user ann:hers'))[0]).toBe(0)
  expect(await run('read orders --user bob:his')).toEqual([0, 'one\n'])
  expect(await run('append orders two --user bob:his')).toEqual(denied)
  expect(await run('alter orders --replicas 1 --user bob:his')).toEqual(denied)
  expect(await run('delete orders --user bob:his')).toEqual(denied)
  expect(await run('accept-loss orders --partition 0 --user bob:his')).toEqual(denied)
  expect(await run('list --user bob:his')).toEqual(denied)
  expect((await run('delete orders --user root:secret'))[0]).toBe(0)
})

test('a read exits only after a slow pipe has accepted every byte', async () => {
  await using server = await createMetastore()
  await topic(server.endpoints, 'create orders')
  const records = '\x1b[2Jrecord\n'.repeat(500)
  await topic(server.endpoints, 'append orders', records)
  let received = ''
  const stdout = new Writable({
    write(chunk, _encoding, done) {
      received += chunk
      setImmediate(done)
    },
  })
  const argv = [
    'node',
    'metastore',
    'topic',
    'read',
    'orders',
    '--endpoints',
    server.endpoints.join(),
  ]
  expect(await runCommand({ argv, env: {}, stdout, stderr: stdout } as never)).toBe(0)
  expect(received).toBe(records)
})
