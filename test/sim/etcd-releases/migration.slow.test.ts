import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { bytes } from '../../support/requests.js'
import { dataDirectory, SimulatedCluster } from '../simulated-cluster.js'
import { place } from '../world/stopped-etcd.js'

/** Written by `record.ts`. The header and members are etcd's last MemberList response. */
interface Recording {
  header: { cluster_id: string; raft_term: string }
  members: { ID: string; name: string; peerURLs: string[] }[]
  files: Record<string, Record<string, string>>
}

const recordings = readdirSync(import.meta.dirname).filter((name) => name.endsWith('.json.br'))

test.each(recordings)('migrates the etcd cluster in %s', async (file) => {
  const json = brotliDecompressSync(readFileSync(join(import.meta.dirname, file)))
  const { header, members, files }: Recording = JSON.parse(String(json))
  const cluster = new SimulatedCluster({ names: [], flags: ['--migrate-from-etcd'] })
  const joined: string[] = []
  const byName = members.toSorted((left, right) => left.name.localeCompare(right.name))
  for (const { name, peerURLs } of byName) {
    const host = new URL(peerURLs[0]).hostname
    const paths = Object.keys(files[name])
    expect(paths.some((path) => path.endsWith('.snap'))).toBe(file.includes('snapshot'))
    for (const path of paths) {
      place(
        cluster.machine(host).disk,
        `${dataDirectory}/${path}`,
        Buffer.from(files[name][path], 'hex'),
      )
    }
    // As with kubeadm, each member lists only those that were there when it joined.
    joined.push(`${name}=${peerURLs}`)
    const state = joined.length > 1 ? 'existing' : 'new'
    cluster.launch(host, [
      `--name=${name}`,
      `--initial-cluster=${joined}`,
      `--initial-cluster-state=${state}`,
    ])
  }
  await cluster.converged()

  const key = bytes('key')
  expect(cluster.running.map((host) => String(cluster.idOf(host)))).toEqual(
    byName.map(({ ID }) => ID),
  )
  for (const host of cluster.running) {
    const store = cluster.store(host)
    const latest = await cluster.complete(store.range({ key }))
    expect(latest.header.clusterId).toBe(BigInt(header.cluster_id))
    expect(latest.header.raftTerm).toBeGreaterThan(Number(header.raft_term))
    expect(latest.kvs).toMatchObject([{ value: bytes('second'), modRevision: 3, lease: 7n }])
    const earlier = await cluster.complete(store.range({ key, revision: 2 }))
    expect(earlier.kvs).toMatchObject([{ value: bytes('first') }])
    expect((await cluster.complete(store.auth.users())).users).toEqual(['alice'])
    await cluster.complete(store.put({ key: bytes(host), value: key, lease: 7n }))
    expect(await cluster.complete(store.members({ linearizable: true }))).toMatchObject(
      members.map(({ ID, name, peerURLs }) => ({
        id: BigInt(ID),
        name,
        peerUrls: peerURLs,
        isLearner: false,
      })),
    )
  }
})
