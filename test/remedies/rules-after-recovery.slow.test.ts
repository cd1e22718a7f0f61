import { expect, test } from 'vitest'
import { SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { bytes } from '../support/requests.js'
import { recoverAndStart } from './recover-steps.js'
import { stopAll } from './simulated-operator.js'

const flags = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
  '--backup-segment-interval=1s',
]
const command = 'recover --config-file FILE'

test.each(['local', 'backup'])(
  'a quota binds all members after recover --from %s',
  async (from) => {
    const cluster = await SimulatedCluster.start({ flags })
    const put = (name: string) =>
      cluster.complete(cluster.store(name).put({ key: bytes('data/a'), value: bytes('v') }))
    await cluster.advance(3000)
    const rule = { prefix: bytes('data/'), setQuota: { bytes: 300, writesPerSecond: 0 } }
    await cluster.complete(cluster.store('a').rules.change(rule))
    await put('a')
    await cluster.advance(3000)
    await stopAll(cluster)
    if (from === 'backup') for (const name of 'abc') cluster.wipeDisk(name)
    await recoverAndStart(cluster, 'a', `${command} --from ${from}`)
    await recoverAndStart(cluster, 'b', `${command} --from cluster`)
    for (const name of 'ab') {
      await expect(put(name)).rejects.toMatchObject({ code: 'prefix-quota-exceeded' })
    }
  },
)
