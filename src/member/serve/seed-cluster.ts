// What the seed of a recovery does once it is the only member. Each step can be repeated.

import { CancelSource } from '../../base/async/cancel-signal.js'
import { pause } from '../../base/time/clock.js'
import type { Topics } from '../../topics/controller/index.js'
import { advertisedPeerUrls } from '../configuration/index.js'
import { isUnstartedSeed } from '../data-directory/recovery-record.js'
import type { OpenedData } from '../open/open-data.js'
import { reportIfSlow } from '../start-waits.js'
import { clusterWaitOf } from './cluster-wait.js'

const claimPollMs = 20

/** Records the recovery in the log. Call before clients are served or anything is archived. */
export async function beginSeeding(data: OpenedData): Promise<void> {
  const { configuration, recovery, store, peers } = data
  const seed = recovery?.seed
  if (recovery === undefined || seed === undefined) return
  if (isUnstartedSeed(seed)) {
    const change = {
      id: seed.id,
      formerIds: seed.formerMembers.map(({ id }) => id),
      peerUrls:
        configuration.identityGiven || configuration.discovery
          ? advertisedPeerUrls(configuration)
          : undefined,
    }
    const recorded = clusterWaitOf(data).untilSuccess((signal) =>
      store.cluster.recordRecovery(change, signal),
    )
    await reportIfSlow(data.environment, 'waiting to record the recovery', recorded)
    await recovery.updateSeed(() => ({ stage: 'serving' }))
  }
  if (configuration.initialCluster.length > 1) await peers.listen()
}

/** Lets the other members join once the partitions are claimed, which only a member that is alone may do. */
export async function finishSeeding(data: OpenedData, topics: Topics): Promise<void> {
  const { configuration, environment, recovery, cleanup, fatalErrors } = data
  if (recovery?.seed?.stage !== 'serving') return
  const closing = new CancelSource()
  const finish = async () => {
    for (; !closing.aborted; await pause(environment.clock, claimPollMs, closing)) {
      if (!(await topics.isForcing())) return recovery.updateSeed(() => ({ stage: 'done' }))
    }
  }
  const finished = finish().catch(fatalErrors.report)
  cleanup.defer(() => {
    closing.abort(undefined)
    return finished
  })
  await clusterWaitOf(data, configuration.waitClusterReadyTimeoutMs).untilDone(finished)
}
