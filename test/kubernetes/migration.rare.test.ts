import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { connect } from '../../src/client.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ApiServer } from './api-server.js'
import { ConfigMaps, expectNoLoss } from './config-maps.js'
import { KubeadmCluster } from './kubeadm-cluster.js'

/** The complete lines of JSON in a process's output, without its log. */
const printedBy = ({ output }: StartedProcess) =>
  (output.match(/^\{"(?:Header|written)".*\n/gm) ?? []).map((line) => JSON.parse(line))

async function enableAuth({ clientFlags }: KubeadmCluster) {
  for (const line of [
    'user add root:secret',
    'user grant-role root root',
    'user add kube-apiserver-etcd-client --no-password',
    'user grant-role kube-apiserver-etcd-client root',
    'user add patroni:secret',
    'role add patroni',
    'role grant-permission patroni readwrite /service/ --prefix',
    'user grant-role patroni patroni',
    'auth enable',
  ]) {
    const args = [...clientFlags, ...line.split(' ')]
    const { code, output } = await StartedProcess.run({
      command: 'etcdctl',
      args,
      env: { ETCDCTL_API: '3' },
    })
    expect(code, output).toBe(0)
  }
}

async function startPatroni(cluster: KubeadmCluster, scope: string) {
  const { cert, key } = await cluster.issueNameless()
  const script = join(import.meta.dirname, 'patroni-nodes.py')
  const args = [script, cluster.endpoints, cluster.caFile, cert, key, 'patroni', 'secret', scope]
  // Debian installs Patroni for its own Python.
  return StartedProcess.start({ command: '/usr/bin/python3', args, readyText: '["primary"' })
}

function startEtcdctl(cluster: KubeadmCluster, line: string, readyText: string) {
  const args = [...cluster.clientFlags, ...line.split(' ')]
  return StartedProcess.start({ command: 'etcdctl', args, env: { ETCDCTL_API: '3' }, readyText })
}

/** Stops etcd with one member behind the others, and starts metastore in its place. */
async function migrate(cluster: KubeadmCluster, maps: ConfigMaps, watcher: StartedProcess) {
  const leader = await cluster.leader()
  const [behind] = cluster.members.filter((member) => member !== leader)
  if (behind !== undefined) await cluster.stop(behind, 'SIGKILL')
  await maps.create(10)
  // With TLS, a stopping etcd 3.4 gives a reopened watch a malformed response, on which etcdctl exits.
  process.kill(watcher.pid, 'SIGSTOP')
  await Promise.all(cluster.members.map((member) => cluster.stop(member, 'SIGTERM')))
  process.kill(watcher.pid, 'SIGCONT')
  await Promise.all(cluster.members.map((member) => cluster.start(member, 'migration')))
}

test('running clients lose no write, event or lock in a migration from etcd', async () => {
  await using folder = await temporaryFolder('migration')
  await using cluster = await KubeadmCluster.start(folder.path, 'etcd')
  await enableAuth(cluster)
  const { cert, key } = cluster.client
  const tls = { ca: readFileSync(cluster.caFile), cert: readFileSync(cert), key: readFileSync(key) }
  await using client = connect(cluster.endpoints, { tls, timeoutMs: 60_000 })
  await using server = await ApiServer.start(folder.path, cluster.apiServerFlags)
  const maps = new ConfigMaps(server)
  await maps.create(1)
  const prefix = '/registry/configmaps/default/'
  await using watcher = await startEtcdctl(
    cluster,
    `watch ${prefix} --prefix --rev=1 -w json`,
    '"Events"',
  )
  await using holder = await startEtcdctl(cluster, 'lock job --ttl=90', 'job/')
  await using patroni = await startPatroni(cluster, 'postgres')
  const [lock, leaderKey] = [
    await client.list('job/'),
    await client.list('/service/postgres/leader'),
  ]
  expect([lock.length, leaderKey.length]).toEqual([1, 1])

  await expectNoLoss(maps, () => migrate(cluster, maps, watcher))

  const stored = (await client.list(prefix)).sort((left, right) => left.revision - right.revision)
  const watched = () =>
    printedBy(watcher).flatMap(({ Events }) =>
      Events.map(({ kv }) => [atob(kv.key), kv.mod_revision]),
    )
  await waitFor(
    'the watcher catches up',
    () => !watcher.running || watched().length >= stored.length,
    60_000,
  )
  expect(watched(), watcher.output.slice(-500)).toEqual(
    stored.map(({ key, revision }) => [key, revision]),
  )

  const before = printedBy(patroni)
  const written = Math.max(...before.map((cycle) => cycle.written))
  const isFollowed = () => !patroni.running || printedBy(patroni).at(-1).seen > written + 1
  await waitFor("Patroni's standby sees a new write", isFollowed, 60_000)
  const leaders = new Set(printedBy(patroni).map(({ leader }) => String(leader)))
  expect([...leaders], patroni.output.slice(-2000)).toEqual([String(before[0].leader)])
  expect(await client.list('/service/postgres/leader')).toEqual(leaderKey)

  expect([watcher, holder, patroni].map(({ running }) => running)).toEqual([true, true, true])
  expect(await client.list('job/')).toEqual(lock)
  expect(await holder.stop('SIGINT', 60_000), holder.output).toEqual({ code: 0, signal: null })
  expect(await client.list('job/')).toEqual([])

  // A starting Patroni lists the members before it logs in.
  await using later = await startPatroni(cluster, 'later')
  expect(await client.list('/service/later/leader'), later.output).toHaveLength(1)
})
