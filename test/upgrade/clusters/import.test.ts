import { expect, test } from 'vitest'
import { KeysService } from '../../../src/wire/generated/services.js'
import { KeyChange } from '../../../src/wire/index.js'
import { bytes } from '../../support/requests.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { currentBuild, MixedCluster, releasedBuild } from './mixed-cluster.js'
import { canShareCluster, testedReleases } from './tested-releases.js'

test.each(testedReleases.filter(canShareCluster))(
  'a leader and a follower of $version ($commit) apply an import of 20,000 changes',
  async ({ commit }) => {
    await using folder = await temporaryFolder('import')
    await using cluster = await MixedCluster.create(folder.path, ['level', 'memory', 'level'])
    const [a, b, c] = cluster.specs
    await cluster.start(await releasedBuild(commit), a, b, c)
    await cluster.stop(a)
    await cluster.start(currentBuild(), a)
    await cluster.moveLeaderTo(c)
    // The log entry exceeds the other members' --max-request-bytes as well as their --max-txn-ops.
    const changes = Array.from({ length: 20_000 }, (_, at) =>
      KeyChange.create({ key: bytes(`${at}`.padStart(50, 'k')), value: bytes('on') }),
    )
    const result = await cluster.withClient(a, (client) =>
      client.unary(KeysService.import, { changes, guards: [] }, 30_000),
    )
    expect(result).toMatchObject({ response: { succeeded: true } })
    await cluster.requireEqualHashes()
  },
)
