// What the seed of a recovery does once it is the only member. Each step can be repeated.

import { encodeAncestry, offerKey } from '../../../archive/format/index.js'
import { CancelSource } from '../../../base/async/cancel-signal.js'
import { pause } from '../../../base/time/clock.js'
import { clusterWaitOf } from '../../../member/cluster-wait.js'
import { advertisedPeerUrls } from '../../../member/configuration/index.js'
import { forkOf, isUnstartedSeed } from '../../../member/data-directory/recovery-record.js'
import type { OpenedData } from '../../../member/open/open-data.js'
import { reportIfSlow } from '../../../member/start-waits.js'
import type { Topics } from '../../../topics/controller/index.js'
import { Access } from '../../../wire/index.js'
import { machineOf } from '../ancestry/offers.js'

const claimPollMs = 20

/** Records the recovery in the log. Call before clients are served or anything is archived. */
export async function beginSeeding(data: OpenedData): Promise<void> {
  const { configuration, recovery, store, peers } = data
  const seed = recovery?.seed
  if (recovery === undefined || seed === undefined) return
  if (isUnstartedSeed(seed)) {
    const change = {
      id: seed.id,
      former: seed.formerMembers,
      peerUrls:
        configuration.identityGiven || configuration.discovery
          ? advertisedPeerUrls(configuration)
          : undefined,
    }
    const recorded = clusterWaitOf(data).untilSuccess(async (signal) => {
      await store.cluster.recordRecovery(change, signal)
      await store.cluster.recordAncestry(encodeAncestry(seed.ancestry), signal)
      const fork = forkOf(seed)
      const raise = {
        revision: fork.revision,
        committed: fork.parent.committed?.revision ?? 0,
        access: seed.access ? Access.decode(Buffer.from(seed.access, 'base64')) : undefined,
      }
      await store.cluster.raiseRevision(raise, signal)
    })
    await reportIfSlow(data.environment, 'waiting to record the recovery', recorded)
    await recovery.updateSeed(() => ({ stage: 'serving', access: undefined }))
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

/** Once a member has its cluster's data, it needs no way back to its old data, and has nothing else to offer. */
export function concludeRecovery(data: OpenedData, caughtUp: Promise<void>): void {
  const { configuration, recovery, backupTarget, cleanup } = data
  const closing = new AbortController()
  const { signal } = closing
  let removal: Promise<void> | undefined
  const conclude = async () => {
    signal.throwIfAborted()
    if (recovery?.record?.kind === 'join') removal = recovery.write(undefined).catch(() => {})
    if (backupTarget === undefined || !configuration.backups?.continuous) return
    const key = offerKey(machineOf(configuration))
    if ((await backupTarget.size(key, { signal })) !== undefined)
      await backupTarget.delete(key, { signal })
  }
  // Both are harmless until the next start tries again.
  caughtUp.then(conclude).catch(() => {})
  cleanup.defer(() => {
    closing.abort()
    return removal
  })
}
