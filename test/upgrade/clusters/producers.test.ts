import { expect, test } from 'vitest'
import { connect } from '../../../src/client.js'
import { take } from '../../client/client-fixture.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { currentBuild, MixedCluster, releasedBuild } from './mixed-cluster.js'
import { latestRelease, testedReleases } from './tested-releases.js'

const partitions = 12

test.each(testedReleases.filter((release) => release === latestRelease))(
  'producers keep every partition in order during an upgrade from $version',
  async ({ commit }) => {
    await using folder = await temporaryFolder('producers')
    await using cluster = await MixedCluster.create(folder.path, ['memory', 'memory', 'memory'])
    await cluster.start(await releasedBuild(commit), ...cluster.specs)
    await cluster.leader()
    const endpoints = cluster.specs.map(({ endpoint }) => endpoint)
    await using client = connect(endpoints)
    await client.topics.create('t', { partitions })
    const producer = client.topics.producer('t', { timeoutMs: 60_000 })
    let rounds = 0
    const sendRound = async (sender = producer, padding = '') => {
      const offset = rounds++
      const all = Array.from({ length: partitions }, (_, partition) => ({ partition, offset }))
      const sent = all.map(({ partition }) => sender.send(`${offset}${padding}`, { partition }))
      expect(await Promise.all(sent)).toEqual(all)
    }

    // The member rejects the unknown method while this request is still arriving.
    await sendRound(producer, ' '.repeat(40_000))
    for (const [index, spec] of cluster.specs.entries()) {
      await Promise.all([sendRound(), cluster.stop(spec)])
      await Promise.all([sendRound(), cluster.start(currentBuild(), spec)])
      await cluster.leader()
      // A new client combines its batches, which the member forwards to leaders of both releases.
      await using direct = connect(endpoints[index])
      await sendRound(direct.topics.producer('t'))
    }

    const records = await take(client.topics.consumer('t'), rounds * partitions)
    expect(records.map(({ value }) => Number(value))).toEqual(records.map(({ offset }) => offset))
  },
)
