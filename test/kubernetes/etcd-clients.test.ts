import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { expect, onTestFailed, test } from 'vitest'
import { stringify } from 'yaml'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { clusterWithUser } from '../compat/docs/etcd-clients.js'
import { StartedProcess } from '../support/started-process.js'
import { ApiServer } from './api-server.js'
import { ConfigMaps, expectNoLoss } from './config-maps.js'

type Cluster = Awaited<ReturnType<typeof clusterWithUser>>

const patience = { timeout: 60_000, interval: 500 }

test("kube-apiserver works with the manual's user and flags, also while a member stops", async () => {
  const cluster = await clusterWithUser('kubernetes')
  const flags = (await cluster.example(/^--etcd-servers/)).trim().split('\n')
  await using server = await ApiServer.start(cluster.folder, flags)
  await expectNoLoss(new ConfigMaps(server), () => cluster.stop('a'))
  await server.ready()
  expect(server.log).not.toMatch(/permission ?denied/i)
})

/** Runs Patroni and its PostgreSQL, which does not start as root. */
async function startPatroni(cluster: Cluster) {
  const [api, database] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  const home = cluster.path('postgres')
  const settings = {
    name: 'first',
    restapi: { listen: api },
    bootstrap: { dcs: { loop_wait: 1 }, initdb: ['no-sync'] },
    watchdog: { mode: 'off' },
    postgresql: {
      listen: database,
      data_dir: `${home}/data`,
      pgpass: `${home}/pgpass`,
      bin_dir: `/usr/lib/postgresql/${readdirSync('/usr/lib/postgresql').at(-1)}/bin`,
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'standby' } },
      parameters: { unix_socket_directories: '' },
    },
  }
  mkdirSync(home)
  writeFileSync(`${home}/patroni.yaml`, (await cluster.example(/^etcd3:/m)) + stringify(settings))
  const isRoot = process.getuid() === 0
  // The parent is this test process's own temporary folder.
  if (isRoot) await cluster.shell('chmod o+x . .. && chown -R nobody patroni postgres')
  const asNobody = ['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups']
  const [command, ...args] = [...(isRoot ? asNobody : []), 'patroni', 'patroni.yaml']
  const patroni = await StartedProcess.start({ command, args, cwd: home, readyText: '' })
  onTestFailed(() => console.error(patroni.output))
  return {
    get: (path: string) => fetch(`http://${api}${path}`),
    // PostgreSQL would outlive a killed Patroni.
    [Symbol.asyncDispose]: async () => void (await patroni.stop('SIGTERM', patience.timeout)),
  }
}

test("Patroni works with the manual's user and settings, also after a member stops", async () => {
  const cluster = await clusterWithUser('patroni')
  const leader = () => cluster.as('patroni', 'get /service/postgres/leader')
  {
    await using patroni = await startPatroni(cluster)
    const isPrimary = async () => (await patroni.get('/primary')).ok
    await expect.poll(isPrimary, patience).toBe(true)
    expect(await leader()).toBe('first')

    await cluster.stop('a')
    await cluster.shell('patronictl -c postgres/patroni.yaml edit-config --force -s loop_wait=2')
    const config = async () => (await patroni.get('/config')).json()
    await expect.poll(config, patience).toMatchObject({ loop_wait: 2 })
    await expect.poll(isPrimary, patience).toBe(true)
  }
  expect(await leader()).toContain('not found')
})
