import { expect, test } from 'vitest'
import {
  allocateMemberSpecs,
  ClusterProcesses,
  clusterFlags,
} from '../support/cluster-processes.js'
import { startMember } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { ClusterClients } from './cluster-clients.js'

/** etcd's request timeout: 5 s plus two election timeouts. */
const requestTimeoutMs = 7000
/** Extra latency allowed on a busy machine. Waiting for a quorum takes longer than this. */
const slackMs = 4000

/**
 * etcd's errors. The last occurs if the leader dies between accepting a request and replicating it.
 */
const unavailable =
  /^UNAVAILABLE: etcdserver: (no leader|request timed out(, possibly due to previous leader failure)?)$/

test('without a quorum, writes time out and requests that need no quorum succeed', {
  timeout: 90_000,
}, async () => {
  await using folder = await temporaryFolder('quorum')
  await using cluster = await ClusterProcesses.start({ engine: 'level', folder: folder.path })
  using clients = new ClusterClients(cluster.specs)
  const leader = await clients.agreedLeader(cluster.specs)
  expect(await clients.put(leader, 'key', 'before')).toHaveProperty('response')
  const [survivor, ...others] = cluster.specs.filter((spec) => spec !== leader)
  if (survivor === undefined) throw new Error('no follower')
  expect(await clients.read(survivor, 'key')).toBe('before')
  for (const spec of [leader, ...others]) await cluster.kill(spec)

  let waiting = true
  const calls = Promise.all([
    timed(async () => {
      const answer = await clients.put(survivor, 'unsure', 'without a quorum')
      return 'failure' in answer ? `${answer.failure.code}: ${answer.failure.message}` : 'taken'
    }),
    timed(() => clients.read(survivor, 'key')),
  ]).finally(() => {
    waiting = false
  })
  const slowestMs = { read: 0, status: 0 }
  while (waiting) {
    const read = await timed(() => clients.read(survivor, 'key', { serializable: true }, slackMs))
    expect(read.answer).toBe('before')
    slowestMs.read = Math.max(slowestMs.read, read.tookMs)
    const status = await timed(async () => (await clients.leadership(survivor)).state)
    expect(status.answer).not.toBe('leader')
    slowestMs.status = Math.max(slowestMs.status, status.tookMs)
  }
  expect(slowestMs.read).toBeLessThan(slackMs)
  expect(slowestMs.status).toBeLessThan(slackMs)
  for (const { answer, tookMs } of await calls) {
    expect(answer).toMatch(unavailable)
    expect(tookMs).toBeLessThan(requestTimeoutMs + slackMs)
  }

  for (const spec of [leader, ...others]) await cluster.start(spec)
  expect(await clients.put(survivor, 'key', 'after')).toHaveProperty('response')
  expect(await clients.read(leader, 'key')).toBe('after')
})

test('a member without a quorum starts serving after the cluster-ready timeout', {
  timeout: 60_000,
}, async () => {
  await using folder = await temporaryFolder('quorum')
  const flags = ['--wait-cluster-ready-timeout', '1s']
  await using cluster = await ClusterProcesses.start({
    ...{ engine: 'level', folder: folder.path, flags },
  })
  using clients = new ClusterClients(cluster.specs)
  const [alone] = cluster.specs
  if (alone === undefined) throw new Error('no member')
  expect(await clients.put(alone, 'key', 'value')).toHaveProperty('response')
  // A graceful stop persists all applied entries. Only a leader could tell the member about later
  // commits.
  await cluster.stop(alone)
  for (const spec of cluster.running) await cluster.kill(spec)

  const { tookMs, answer } = await timed(() => cluster.start(alone))
  expect(tookMs).toBeGreaterThan(1000)
  expect(answer.process.output).toContain('timed out waiting for the cluster')
  expect(await clients.read(alone, 'key', { serializable: true })).toBe('value')
})

test('the cluster-ready timeout survives garbage collection', async () => {
  await using folder = await temporaryFolder('quorum')
  const specs = await allocateMemberSpecs(folder.path)
  const [alone] = specs
  if (alone === undefined) throw new Error('no member')
  await using member = await startMember({
    ...{ engine: 'memory', name: alone.name, dataDirectory: alone.dataDirectory },
    flags: [...clusterFlags(alone, specs), '--wait-cluster-ready-timeout', '1s'],
    nodeFlags: ['--expose-gc', '--import', 'data:text/javascript,setInterval(gc, 300).unref()'],
  })
  expect(member.process.output).toContain('timed out waiting for the cluster')
})

interface Timed<T> {
  readonly answer: T
  readonly tookMs: number
}

async function timed<T>(work: () => Promise<T>): Promise<Timed<T>> {
  const startedMs = performance.now()
  const answer = await work()
  return { answer, tookMs: performance.now() - startedMs }
}
