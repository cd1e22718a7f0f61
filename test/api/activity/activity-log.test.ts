import { expect, test } from 'vitest'
import { ActivityLog, type Client, Meter, mergeReports } from '../../../src/api/activity/index.js'
import { ActivityOrder, GetClientActivityRequest } from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'

function client(kind: Client['kind'], name: string, host?: Client): Client {
  return { id: `${kind} ${name}`, kind, name, address: '', host }
}
const [ada, bob] = [client('user', 'ada'), client('user', 'bob')]

function start() {
  const clock = new FakeClock()
  const log = new ActivityLog(clock)
  const count = (who: Client, key: string, sentBytes = 0) => {
    const { activity } = log.current.folderOf(who, Buffer.from(key), key.length, sentBytes)
    activity.requests++
    activity.sentBytes += sentBytes
  }
  const report = (prefix = '', order: number = ActivityOrder.REQUESTS) => {
    const request = GetClientActivityRequest.create({ prefix: Buffer.from(prefix), order })
    const { total, clients } = mergeReports([log.report(request)], request)
    const rows = clients.map(({ name, total, prefixes }) => [
      `${name} ${total?.requests}`,
      ...prefixes.map(({ prefix, activity }) => `${prefix} ${activity?.requests}`),
    ])
    return { requests: total?.requests, rows }
  }
  return { clock, log, count, report }
}

test('activity leaves the report after a minute, and streams continue in the new slices', async () => {
  const { clock, log, count, report } = start()
  const meter = new Meter(log, bob, 'b/')
  for (let i = 0; i < 10; i++) count(ada, 'a/1')
  meter.counters(0).requests++
  await clock.advance(59_000)
  meter.counters(0).requests++
  expect(report().rows).toEqual([
    ['ada 10', 'a/ 10'],
    ['bob 2', 'b/ 2'],
  ])
  await clock.advance(11_000)
  expect(report().rows).toEqual([['bob 1', 'b/ 1']])
  await clock.advance(60_000)
  expect(report()).toEqual({ requests: 0, rows: [] })
})

test('small folders count in their parent, and a prefix drills down', () => {
  const { count, report } = start()
  for (let i = 0; i < 1000; i++) count(ada, `/registry/pods/ns-${i}/pod`)
  for (let i = 0; i < 500; i++) count(ada, `/registry/leases/nodes/${i}`)
  count(ada, 'flat')
  count(bob, '')
  for (const key of ['session:1', 'session:2']) count(bob, key)
  expect(report().rows).toEqual([
    ['ada 1501', '/registry/pods/ 1000', '/registry/leases/nodes/ 500', 'flat 1'],
    ['bob 3', 'session: 2', ' 1'],
  ])
  for (const prefix of ['/registry/le', '/registry/leases/nodes/7'])
    expect(report(prefix).rows).toEqual([['ada 500', '/registry/leases/nodes/ 500']])
})

test('heavy clients are found among many, in bounded memory and with an exact total', () => {
  const { log, count, report } = start()
  for (let i = 0; i < 3000; i++) {
    count(client('user', `u${i}`), `${i}/a/b/c/d/e/f/key`)
    if (i === 2000) count(bob, 'large/', 1e6)
    if (i >= 1500 && i % 3 === 0) count(ada, 'hot/key')
  }
  const entries = [...log.current.clients.values()]
  expect(entries.length).toBeLessThanOrEqual(1024)
  expect(entries.flatMap(({ folders }) => folders).length).toBeLessThanOrEqual(5 * 1024 + 4096)
  expect(report().requests).toBe(3501)
  expect(report().rows[0]).toEqual([
    expect.stringMatching(/^ada [34]\d\d$/),
    expect.stringMatching(/^hot\/ /),
  ])
  expect(report('', ActivityOrder.BYTES).rows[0]).toEqual(['bob 1', 'large/ 1'])
})

test('the heaviest writers get a row beside any number of busier readers', () => {
  const { log, count, report } = start()
  const write = (who: Client, writes: number, writtenBytes: number) => {
    const { activity } = log.current.folderOf(who, Buffer.from('w/k'), 3, 0)
    Object.assign(activity, { requests: 1, writes, writtenBytes })
  }
  write(ada, 1, 5000)
  write(bob, 2, 100)
  for (let i = 0; i < 15_000; i++) count(client('user', `u${Math.floor(i / 5)}`), 'r/k', 100)
  const names = (order: number) => report('', order).rows.map(([name]) => name)
  expect(names(ActivityOrder.REQUESTS)).toHaveLength(20)
  expect(names(ActivityOrder.REQUESTS).slice(-2)).toEqual(['bob 1', 'ada 1'])
  expect(names(ActivityOrder.WRITTEN_BYTES).slice(0, 2)).toEqual(['ada 1', 'bob 1'])
  expect(names(ActivityOrder.WRITES).slice(0, 2)).toEqual(['bob 1', 'ada 1'])
})

test('a host with many connections is one client, apart from a dominant connection', () => {
  const { count, report } = start()
  const connection = (host: string, port: number) =>
    client('connection', `${host}:${port}`, client('address', host))
  for (let i = 0; i < 300; i++) count(connection('a', 0), 'x/')
  for (let port = 1; port <= 200; port++) count(connection('a', port), 'y/')
  for (const port of [1, 1, 2]) count(connection('b', port), 'z/')
  expect(report().rows.map(([name]) => name)).toEqual(['a:0 300', 'a 200', 'b:1 2', 'b:2 1'])
})
