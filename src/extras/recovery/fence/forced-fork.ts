import { decodeAncestry, encodeAncestry, type Fork } from '../../../archive/format/index.js'
import { toHexId } from '../../../base/ids.js'
import { randomPositiveId } from '../../../base/random.js'
import { lostWriteWarnings } from '../../../domain/recovery-warnings.js'
import { clusterWaitOf } from '../../../member/cluster-wait.js'
import type { IdentifiedStartup } from '../../../member/startup.js'
import type { ReplicatedStore } from '../../../store/index.js'
import { ancestryAfter, extentOf, withAncestry } from '../ancestry/compare.js'
import { originOf } from '../ancestry/peer-history.js'

/**
 * Begins a history at `--force-new-cluster`, so that no earlier recovery stops this member or those that
 * join it. As in etcd, the revision stays, and no other cluster is stopped.
 * @param seen the forks that the backup and the peers have reported
 */
export async function recordForcedFork(
  startup: IdentifiedStartup,
  store: ReplicatedStore,
  seen: readonly Fork[],
): Promise<void> {
  const { clock, random, logger } = startup.environment
  const { clusterId } = startup.identity
  const wait = clusterWaitOf(startup)
  await wait.untilApplied(store)
  for (const hint of lostWriteWarnings(store.storageStatus().leases > 0, 'reused'))
    logger.warn('the forced start may have lost writes', { hint })
  const { bootstrap, ancestry, revision, lastWriteMs: timeMs, logEnd } = store.status.recorded
  const { index, term } = store.status.recorded.logEndBeforeForce ?? logEnd
  const origins = bootstrap ? [originOf(clusterId, bootstrap)] : []
  const end = { index, term, revision, timeMs }
  const parent = withAncestry({ clusterId, origins, memberIds: [], end }, decodeAncestry(ancestry))
  const earlier = [...seen, ...(parent.ancestry ?? [])]
  const fork = {
    id: toHexId(randomPositiveId(random)),
    dateMs: Math.max(Math.floor(clock.dateMs()), ...earlier.map(({ dateMs }) => dateMs + 1)),
    revision,
    parent: extentOf(parent),
    givenUp: [],
    replaces: [],
  }
  const text = encodeAncestry(ancestryAfter(parent, fork))
  await wait.untilSuccess((signal) => store.cluster.recordAncestry(text, signal))
}
