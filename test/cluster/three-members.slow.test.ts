import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { initialMemberId } from '../../src/base/ids.js'
import { ClusterService } from '../../src/wire/generated/services.js'
import { ClusterProcesses, type MemberSpec } from '../support/cluster-processes.js'
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.js'
import { ClusterClients } from './cluster-clients.js'

describe('three members, with either engine', () => {
  let folder: TemporaryFolder
  let cluster: ClusterProcesses
  let clients: ClusterClients

  beforeAll(async () => {
    folder = await temporaryFolder('three')
    const flags = ['--initial-cluster-token', 'the token']
    const engine = ['memory', 'level', 'level'] as const
    cluster = await ClusterProcesses.start({ engine, folder: folder.path, flags })
    clients = new ClusterClients(cluster.specs)
  })

  afterAll(async () => {
    clients[Symbol.dispose]()
    await cluster[Symbol.asyncDispose]()
    await folder.remove()
  })

  test('serve a write to one member from all members', async () => {
    await clients.converged(cluster.specs)
    for (const writer of cluster.specs) {
      expect(await clients.put(writer, writer.name, 'written')).toHaveProperty('response')
      for (const reader of cluster.specs) {
        expect(await clients.read(reader, writer.name)).toBe('written')
      }
    }
    await clients.converged(cluster.specs)
  })

  test('get the same IDs as in etcd, and keep them when restarted without cluster flags', async () => {
    const idsOfEtcd = cluster.specs.map(({ peerUrl }) => initialMemberId([peerUrl], 'the token'))
    const ids = () => Promise.all(cluster.specs.map((spec) => clients.memberId(spec)))
    expect(await ids()).toEqual(idsOfEtcd)
    const [first] = cluster.specs
    if (first === undefined) throw new Error('no member')
    expect(await clients.put(first, 'key', 'value')).toHaveProperty('response')
    for (const spec of cluster.specs) expect(await cluster.stop(spec)).toBe(0)

    const restart = cluster.specs.map((spec) =>
      cluster.start(spec, { flags: ['--listen-peer-urls', spec.peerUrl] }),
    )
    await Promise.all(restart)
    expect(await clients.read(first, 'key')).toBe('value')
    expect(await ids()).toEqual(idsOfEtcd)
  })

  test('a removed member exits with the reason, and cannot restart', async () => {
    const leader = await clients.converged(cluster.specs)
    const removed = cluster.specs.find((spec) => spec !== leader) as MemberSpec
    const id = await clients.memberId(removed)
    await clients.of(leader).call(ClusterService.memberRemove, { id })
    const { process } = cluster.member(removed)
    expect((await process.ended).code).toBe(1)
    expect(process.output).toContain('was removed from the cluster')
    await expect(cluster.start(removed)).rejects.toThrow('was removed from the cluster')
  })
})
