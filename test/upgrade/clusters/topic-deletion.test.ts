import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { KvService, TopicsService } from '../../../src/wire/generated/services.js'
import {
  AppendRequest,
  CompactionRequest,
  CreateTopicRequest,
  DeleteTopicRequest,
  PutRequest,
  ReadRequest,
} from '../../../src/wire/index.js'
import type { MemberSpec } from '../../support/cluster-processes.js'
import { bytes } from '../../support/requests.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { currentBuild, MixedCluster, releasedBuild } from './mixed-cluster.js'
import { latestRelease, testedReleases } from './tested-releases.js'

const secret = 'a record of the deleted topic'

test.each(testedReleases.filter((release) => release === latestRelease))(
  'a member of $version ignores a deletion record, and acts on it once upgraded',
  async ({ commit }) => {
    const [old, current] = [await releasedBuild(commit), currentBuild()]
    await using folder = await temporaryFolder('topic-deletion')
    await using cluster = await MixedCluster.create(folder.path, ['level', 'memory', 'level'])
    const [a, b, c] = cluster.specs
    await cluster.start(old, a, b, c)
    await cluster.stop(a)
    await cluster.start(current, a)
    await createWith(cluster, a, secret)
    await waitFor('c has the record', () => hasSecret(c))
    await cluster.stop(c)
    await cluster.leader()
    await cluster.withClient(a, async (client) => {
      const request = DeleteTopicRequest.create({ name: 'orders' })
      await client.call(TopicsService.deleteTopic, request, 40_000)
      const { header } = await client.call(KvService.put, PutRequest.create({ key: bytes('k') }))
      await client.call(KvService.compact, CompactionRequest.create({ revision: header?.revision }))
    })

    // The old release has seen the record in its watch, and now loads it at startup.
    await cluster.start(current, c)
    await cluster.stop(b)
    await cluster.start(old, b)
    await createWith(cluster, b, 'new')
    const { records } = await cluster.withClient(b, (client) =>
      client.call(TopicsService.read, ReadRequest.create({ topic: 'orders' })),
    )
    expect(records.map(String)).toEqual(['new'])

    await cluster.stop(b)
    await cluster.start(current, b)
    for (const spec of cluster.specs) {
      await waitFor(
        `the record has left ${spec.name}`,
        async () => !(await hasSecret(spec)),
        30_000,
      )
    }
    await cluster.requireEqualHashes()
  },
)

async function createWith(cluster: MixedCluster, spec: MemberSpec, record: string): Promise<void> {
  await cluster.leader()
  await cluster.withClient(spec, async (client) => {
    const topic = CreateTopicRequest.create({ name: 'orders', partitions: 1, replicationFactor: 3 })
    await client.call(TopicsService.createTopic, topic, 40_000)
    const append = AppendRequest.create({ topic: 'orders', records: [bytes(record)] })
    await client.call(TopicsService.append, append)
  })
}

async function hasSecret({ dataDirectory }: MemberSpec): Promise<boolean> {
  const folder = join(dataDirectory, 'partitions')
  for (const name of await readdir(folder, { recursive: true })) {
    const content = await readFile(join(folder, name)).catch((error) => {
      if (error.code !== 'EISDIR' && error.code !== 'ENOENT') throw error
    })
    if (content?.includes(secret)) return true
  }
  return false
}
