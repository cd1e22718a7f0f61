import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { kubernetesObjects } from '../cluster/deploy/containers.js'
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ApiServer } from './api-server.js'
import { chartTests } from './chart-tests.js'
import { ConfigMaps, expectNoLoss } from './config-maps.js'
import { KubeadmCluster } from './kubeadm-cluster.js'

let folder: TemporaryFolder
let cluster: KubeadmCluster
let server: ApiServer
let maps: ConfigMaps

beforeAll(async () => {
  folder = await temporaryFolder('kubernetes')
  cluster = await KubeadmCluster.start(folder.path)
  server = await ApiServer.start(folder.path, cluster.apiServerFlags)
  maps = new ConfigMaps(server)
  await maps.create(20)
})

afterAll(async () => {
  await server?.[Symbol.asyncDispose]()
  await cluster?.[Symbol.asyncDispose]()
  await folder?.remove()
})

test('deploy/kubernetes.yaml is valid, and meets the restricted Pod Security Standard', async () => {
  const labels = { 'pod-security.kubernetes.io/warn': 'restricted' }
  const namespace = await server.send('/api/v1/namespaces', { metadata: { name: 'plain', labels } })
  expect(namespace.status).toBe(201)
  for (const object of kubernetesObjects()) {
    const group = object.apiVersion === 'v1' ? 'api' : 'apis'
    const resource = `${object.kind.toLowerCase().replace(/y$/, 'ie')}s`
    const path = `/${group}/${object.apiVersion}/namespaces/plain/${resource}?fieldValidation=Strict`
    const { status, warning, body } = await server.send(path, object)
    expect({ status, warning }, body).toEqual({ status: 201, warning: undefined })
  }
})

test('deploy/kubernetes-app.yaml is a valid pod', async () => {
  const path = '/api/v1/namespaces/app'
  await server.send('/api/v1/namespaces', { metadata: { name: 'app' } })
  // No controller runs, which would create it.
  await server.send(`${path}/serviceaccounts`, { metadata: { name: 'default' } })
  const [pod] = kubernetesObjects('kubernetes-app.yaml')
  const { status, warning, body } = await server.send(`${path}/pods?fieldValidation=Strict`, pod)
  expect({ status, warning }, body).toEqual({ status: 201, warning: undefined })
})

describe('the Helm chart', () => chartTests(() => server))

test('objects and watches survive the death of the leader', () =>
  expectNoLoss(maps, async () => {
    const leader = await cluster.leader()
    await cluster.stop(leader, 'SIGKILL')
    await maps.create(20)
    await cluster.start(leader)
  }))

test('objects and watches survive a rolling restart', () =>
  expectNoLoss(maps, async () => {
    for (const member of cluster.members) {
      expect(await cluster.stop(member, 'SIGTERM')).toBe(0)
      await maps.create(10)
      await cluster.start(member)
    }
  }))

test('a running API server returns to the state of a restored snapshot', async () => {
  const file = join(folder.path, 'backup.db')
  const saved = await maps.list()
  expect(saved.objects).toEqual(expect.arrayContaining(maps.acknowledged))
  await cluster.save(file)
  await maps.create(5)
  const outdated = await maps.watch((await maps.list()).version)

  await cluster.restore(file)

  // Only the end of its watch tells a controller to list again and forget the newer objects.
  await waitFor('the outdated watch ends', () => !outdated.isOpen, 90_000)
  await server.ready()
  for (const query of ['', 'resourceVersion=0']) {
    const list = async () => (await maps.list(query)).objects
    await expect.poll(list, { timeout: 60_000 }).toEqual(saved.objects)
  }
  await expectNoLoss(maps, () => maps.create(10))
})
