import { errorCatalogue } from '../../../base/errors/error-catalogue.js'
import { type Route, unary } from '../../../net/rpc/method.js'
import type { StorageStatus, Store } from '../../../store/store.js'
import { MaintenanceService } from '../../../wire/generated/services.js'
import {
  type AlarmMember,
  AlarmType,
  DefragmentResponse,
  DowngradeInfo,
  MoveLeaderResponse,
  StatusResponse,
} from '../../../wire/index.js'
import { storeRoute, streamingRoute } from '../call-options.js'
import { lacksLeader } from '../interceptors.js'

/** The versions that a member reports. */
export interface Versions {
  /** The etcd API version, such as 3.7.1. */
  readonly api: string
  /** The etcd storage version, such as 3.7.0. */
  readonly storage: string
}

/** etcdserverpb.Maintenance. */
export function maintenanceRoutes(store: Store, versions: Versions): Route[] {
  return [
    unary(MaintenanceService.status, () => statusOf(store, versions)),
    storeRoute(MaintenanceService.hash, (_request, options) => store.hash(options)),
    storeRoute(MaintenanceService.hashKv, (request, options) => store.hashKv(request, options)),
    // As in etcd, this needs no quorum. With one, the permission check has just caught up.
    streamingRoute(MaintenanceService.snapshot, (_request, options) =>
      store.snapshot({ ...options, allowStale: true }),
    ),
    storeRoute(MaintenanceService.alarm, (request, options) => store.alarm(request, options)),
    storeRoute(MaintenanceService.downgrade, (request, options) =>
      store.downgrade(request, options),
    ),
    // As in etcd, these two responses have no header.
    storeRoute(MaintenanceService.defragment, async (_request, options) => {
      await store.defragment(options)
      return DefragmentResponse.create()
    }),
    storeRoute(MaintenanceService.moveLeader, async ({ targetId }, options) => {
      await store.moveLeader(targetId, options)
      return MoveLeaderResponse.create()
    }),
  ]
}

/** Builds the Status response from the Raft and storage status. */
export function statusOf(store: Store, versions: Versions): StatusResponse {
  const raft = store.getRaftStatus()
  const storage = store.storageStatus()
  const { alarms, downgradeTarget } = storage
  const sizes = reportedSizes(storage)
  const leaderErrors = lacksLeader(raft) ? [errorCatalogue['no-leader'].message] : []
  return StatusResponse.create({
    header: store.header(),
    version: versions.api,
    dbSize: sizes.totalBytes,
    leader: raft.leaderId,
    raftIndex: raft.commit,
    raftTerm: raft.term,
    raftAppliedIndex: raft.applied,
    errors: [...leaderErrors, ...alarms.map(alarmText)],
    dbSizeInUse: sizes.inUseBytes,
    isLearner: raft.state === 'learner',
    storageVersion: versions.storage,
    dbSizeQuota: storage.quotaBytes,
    downgradeInfo: DowngradeInfo.create({
      enabled: downgradeTarget !== undefined,
      targetVersion: downgradeTarget ?? '',
    }),
  })
}

/**
 * The database sizes for Status and the metrics. etcd's alerts and tools divide the size by the
 * quota, so with a quota it is the usage that counts against it. It is never 0 then, because they
 * also divide by the size.
 */
export function reportedSizes(
  storage: StorageStatus,
): Pick<StorageStatus, 'totalBytes' | 'inUseBytes'> {
  if (storage.quotaBytes === 0) return storage
  const usedBytes = Math.max(storage.quotaUsedBytes, 1)
  return { totalBytes: usedBytes, inUseBytes: usedBytes }
}

/** Alarm names by enum value. */
export const alarmNames: ReadonlyMap<number, string> = new Map<number, string>(
  Object.entries(AlarmType).map(([name, kind]) => [kind, name]),
)

/** Formats an alarm as etcd does, in protobuf text format with zero values omitted. */
export function alarmText({ memberId, alarm }: AlarmMember): string {
  const member = memberId === 0n ? '' : `memberID:${memberId} `
  return `${member}alarm:${alarmNames.get(alarm) ?? alarm}`
}
