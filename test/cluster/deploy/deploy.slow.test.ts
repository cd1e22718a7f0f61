import { execFile } from 'node:child_process'
import { mkdirSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ClusterService } from '../../../src/wire/generated/services.js'
import { MemberListRequest } from '../../../src/wire/index.js'
import { testHost } from '../../support/hosts.js'
import { entryPoint } from '../../support/member-process.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { ClusterClients } from '../cluster-clients.js'
import {
  type Container,
  composeContainers,
  kubernetesContainers,
  kubernetesObjects,
} from './containers.js'
import { onLoopback } from './loopback.js'

function passes(healthCheck: readonly string[], { pid }: StartedProcess): Promise<boolean> {
  const args = [entryPoint, ...healthCheck, '--pid', String(pid)]
  return new Promise((resolve) => execFile(process.execPath, args, (error) => resolve(!error)))
}

test('a pod is limited to the memory that it requests', () => {
  const { spec } = kubernetesObjects().find(({ kind }) => kind === 'StatefulSet')
  const { requests, limits } = spec.template.spec.containers[0].resources
  expect(limits).toEqual({ memory: requests.memory })
})

test('a pod can write temporary files despite its read-only root', () => {
  const { spec } = kubernetesObjects().find(({ kind }) => kind === 'StatefulSet').spec.template
  const { name } = spec.containers[0].volumeMounts.find(({ mountPath }) => mountPath === '/tmp')
  expect(spec.volumes).toContainEqual({ name, emptyDir: {} })
})

test.concurrent.for([
  { file: 'compose.yaml', read: composeContainers },
  { file: 'kubernetes.yaml', read: kubernetesContainers },
])(
  'the members of $file pass their probes, and one rejoins after losing its volume',
  async ({ read }, { expect, onTestFinished }) => {
    const folder = await temporaryFolder('deploy')
    // These hooks run in reverse order, so the members exit first.
    onTestFinished(() => folder.remove())
    const start = async ({ args, env, probes, healthCheck }: Container) => {
      const member = await StartedProcess.start({
        command: process.execPath,
        args: [entryPoint, ...args],
        env: { ...env, ETCD_GRPC_SERVER: testHost, NODE_EXTRA_CA_CERTS: '' },
        readyText: 'ready to serve client requests',
      })
      onTestFinished(() => member[Symbol.asyncDispose]())
      expect(healthCheck ?? probes).not.toEqual([])
      if (healthCheck) await waitFor('the health check', () => passes(healthCheck, member))
      for (const url of probes) await waitFor(url, async () => (await fetch(url)).ok)
      return member
    }

    const containers = await onLoopback(read(), folder.path)
    expect(containers).toHaveLength(3)
    const members = await Promise.all(containers.map(start))
    for (const { output } of members) expect(output).not.toContain('has no effect')
    const specs = containers.map(({ host, clientPort, mountPath }) => ({
      name: host,
      endpoint: `127.0.0.1:${clientPort}`,
      peerUrl: '',
      dataDirectory: mountPath,
    }))
    using clients = new ClusterClients(specs)
    const [lost, survivor] = specs
    expect(await clients.put(lost, 'key', 'value')).toHaveProperty('response')
    const ids = await Promise.all(specs.map((spec) => clients.memberId(spec)))

    await members[0].kill()
    rmSync(lost.dataDirectory, { recursive: true })
    mkdirSync(lost.dataDirectory)
    await start(containers[0])

    await clients.converged(specs)
    expect(await clients.read(lost, 'key', { serializable: true })).toBe('value')
    const newId = await clients.memberId(lost)
    expect(newId).not.toBe(ids[0])
    const list = await clients
      .of(survivor)
      .call(ClusterService.memberList, MemberListRequest.create())
    expect(new Set(list.members.map(({ id }) => id))).toEqual(new Set([newId, ids[1], ids[2]]))
  },
)
