// Tells the replaced members of a recovery, through the backup.

import {
  type Ancestry,
  decodeAncestry,
  readAncestry,
  recoveredKey,
  writeAncestry,
} from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { pause } from '../../../base/time/clock.js'
import { clusterWaitOf } from '../../../member/cluster-wait.js'
import type { OpenedData } from '../../../member/open/open-data.js'
import { ancestryAfter } from '../ancestry/compare.js'

const startTimeoutMs = 3000
const retryMs = 1000

/** The claim shows that no cluster was running, so its seed publishes at once. After a timeout, it tries on while it serves. */
export async function publishAsSeed(
  data: OpenedData,
): Promise<{ readonly published?: Promise<void> }> {
  const { recovery, backupTarget: target, environment, identity, cleanup } = data
  const { isClaimed, ancestry } = recovery?.seed ?? {}
  if (!isClaimed || ancestry === undefined || target === undefined) return {}
  const closing = new AbortController()
  const { signal } = closing
  cleanup.defer(() => closing.abort())
  let error: unknown
  const keepTrying = async () => {
    for (; !signal.aborted; await pause(environment.clock, retryMs, signal)) {
      try {
        return await publish(target, identity.clusterId, ancestry, signal)
      } catch (cause) {
        error = cause
      }
    }
  }
  const published = keepTrying()
  if (!(await clusterWaitOf(data, startTimeoutMs).untilDone(published)))
    environment.logger.warn('cannot write the recovery marker to the backup; retrying', { error })
  return { published }
}

/** The writer calls the result once no other cluster disputes its timeline. It does nothing after a success. */
export function writerPublication(
  { store, identity }: OpenedData,
  target: Target,
): (signal: AbortSignal) => Promise<void> {
  let isDone = false
  return async (signal) => {
    if (isDone) return
    const forks = decodeAncestry(store.status.recorded.ancestry) ?? []
    const recoveries = forks.filter(({ replaces }) => replaces.length > 0)
    await publish(target, identity.clusterId, recoveries, signal)
    isDone = true
  }
}

/** Keeps the forks that are there, which this recovery may not have seen. */
async function publish(
  target: Target,
  clusterId: bigint,
  forks: Ancestry,
  signal: AbortSignal,
): Promise<void> {
  if (forks.length === 0) return
  const key = recoveredKey(clusterId)
  const published = await readAncestry(target, key, signal)
  const later = forks.filter(({ dateMs }) => dateMs > (published.at(-1)?.dateMs ?? 0))
  if (later.length === 0) return
  const all = later.reduce((ancestry, fork) => ancestryAfter({ ancestry }, fork), published)
  await writeAncestry(target, key, all, signal)
}
