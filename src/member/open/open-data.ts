import { ActivityLog } from '../../api/grpc/index.js'
import type { AgreedTime } from '../../base/time/clock.js'
import type { Problem } from '../../domain/problems/kinds.js'
import type { ProblemSource } from '../../domain/problems/problem-sources.js'
import { advise } from '../../domain/remedies/advise.js'
import type { ReplicatedStore } from '../../store/index.js'
import type { RecoverySources, Topics } from '../../topics/controller/index.js'
import { readIdentities } from '../admission/identities-file.js'
import { DataCopies } from '../data-directory/data-copies.js'
import type { DataDirectory } from '../data-directory/data-directory.js'
import { etcdGuardProblem } from '../data-directory/etcd-guard.js'
import type { InquiryExtras } from '../decide/inquiry.js'
import { listProblems } from '../decide/list-problems.js'
import { directoryOf } from '../decide/read-disk.js'
import { reviewWhileEmpty } from '../decide/review.js'
import { removedError } from '../errors.js'
import { openSpace } from '../install/open-space.js'
import { migrateData } from '../migrations/index.js'
import { checkStoredAuth, exposureProblems } from '../peers/exposure.js'
import { LostWrites } from '../peers/lost-writes.js'
import type { PeerExtras } from '../peers/peer-extras.js'
import { PeerHost } from '../peers/peer-host.js'
import { PeerRejections } from '../peers/peer-rejections.js'
import { DiskProblems } from '../report/disk-problems.js'
import { storeProblems, syncProblems } from '../report/local-problems.js'
import { ProcessStatuses, type ProcessStatusesOptions } from '../report/process-statuses.js'
import { tlsProblems } from '../report/tls-status.js'
import type { IdentifiedStartup, Startup } from '../startup.js'
import { startsEmpty } from '../startup.js'
import { openAgreedTime } from './agreed-time.js'
import { concludeForce } from './forced-start.js'
import { withInitialRetention } from './initial-retention.js'
import { type MemberStoreOptions, openMemberStore } from './open-store.js'

export interface OpenedData extends MemberStoreOptions {
  readonly store: ReplicatedStore
  readonly statuses: ProcessStatuses
  readonly time: AgreedTime
  readonly extras: AttachedExtras
}

export interface OpenExtras extends InquiryExtras, PeerExtras {
  /** Called once the peers are connected, before the store opens. */
  readonly attach: (
    startup: IdentifiedStartup,
    peers: PeerHost,
    rejections: PeerRejections,
  ) => AttachedExtras
}

/** The extras of one attempt to start. Their methods are called in this order. */
export interface AttachedExtras extends Pick<MemberStoreOptions, 'appliedLogBytes'> {
  storeOpened(store: ReplicatedStore): ProcessStatusesOptions['progress']
  /** No Raft message is exchanged before this resolves. */
  beforePeers(opened: MemberStoreOptions & { readonly store: ReplicatedStore }): Promise<void>
  /**
   * Nothing is served before this resolves.
   * @throws MetastoreError `member-removed` if a recovery has replaced the member, or
   * `data-directory-unusable` if only its backup has its latest writes
   */
  admit(data: OpenedData): Promise<void>
  serve(data: OpenedData): ServingExtras
}

export interface ServingExtras {
  /** Where partitions find their records after a recovery. */
  partitionSources(): RecoverySources
  /** Called once the member listens for clients. */
  start(topics: Topics, caughtUp: Promise<void>): Promise<void>
  /** Called once the clients are drained. Idempotent. */
  close(): Promise<void>
}

/** Opens the member's peer connections and store. */
export async function openData(
  startup: IdentifiedStartup,
  extras: OpenExtras,
): Promise<OpenedData> {
  const { configuration, environment, cleanup, start, identity, directory, problems } = startup
  const { clock, disk, tuning } = environment
  if (directory !== undefined && !startsEmpty(start.kind)) await migrate(startup, directory)
  await warnOfDirectory(startup)
  const place = directoryOf(startup)
  const unguarded = place && (await etcdGuardProblem(place, configuration.name))
  if (unguarded) problems.register(() => [unguarded])
  const location = disk.logStorage ?? directory?.storage
  const identities = location && (await readIdentities(location))
  const rejections = new PeerRejections(startup)
  const peers = await PeerHost.open({ ...startup, identities, rejections, extras })
  cleanup.defer(() => peers.close())
  if (startup.confirmSeed !== undefined) {
    await startup.confirmSeed(peers.listen)
    await startup.recovery?.updateSeed(() => ({ stage: 'forcing' }))
  }
  const attached = extras.attach(startup, peers, rejections)
  const { appliedLogBytes } = attached
  problems.register(() => peers.problems)
  problems.register(() => tlsProblems(startup, peers.members))
  const lostWrites = await LostWrites.open(startup, peers)
  problems.register(() => lostWrites.problems)
  const space = await openSpace(startup)
  const disks = new DiskProblems(startup, space.disks, place)
  problems.register(() => disks.problems)
  problems.register(() => syncProblems(configuration.name, startup.work.slowSyncs, clock.nowMs()))
  const { log, snapshotThresholdBytes } = space
  const storage = location && {
    snapshotThresholdBytes,
    ...location,
    space: log,
    ...tuning?.storage,
  }
  const storeOptions = {
    ...startup,
    storage,
    space,
    peers,
    lostWrites,
    rejections,
    appliedLogBytes,
  }
  const isNewCluster = start.kind === 'create' && identity.initialMembers.length === 1
  const store = await openMemberStore({
    ...storeOptions,
    configuration: await withInitialRetention(startup, isNewCluster),
  })
  cleanup.defer(() => store.close())
  peers.storeOpened(store)
  lostWrites.storeOpened(store)
  problems.register(() => storeProblems(configuration, store))
  problems.register(listProblemSource(startup, peers, store))
  store.leases.pauseExpiry()
  await concludeForce(startup, store, peers.directory.isEmpty)
  const hasPeers = () => peers.members.some(({ id }) => id !== identity.memberId)
  rejections.storeOpened((id) => hasPeers() && !peers.mayBeRemoved(id), store.status.isForcedStart)
  space.start(() => store.status.storedBytes)
  cleanup.defer(() => space.close())
  await directory?.minVersion.settled()
  const activity = new ActivityLog(clock)
  cleanup.defer(async () => activity.close())
  const progress = attached.storeOpened(store)
  const statuses = new ProcessStatuses({ ...storeOptions, store, activity, progress })
  const opened = { ...storeOptions, store }
  problems.register(() => exposureProblems(opened))
  await checkStoredAuth(opened)
  await attached.beforePeers(opened)
  await peers.serveFrom(store, statuses, location)
  if (store.status.wasRemoved(identity.memberId)) throw removedError(configuration, identity)
  reviewWhileEmpty(startup, peers, extras)
  return { ...opened, statuses, time: openAgreedTime(storeOptions), extras: attached }
}

/** Plans again only when the members have changed, because that is costly. */
function listProblemSource(
  { configuration, identity }: IdentifiedStartup,
  peers: PeerHost,
  store: ReplicatedStore,
): ProblemSource {
  let planned: { readonly members: object; readonly found: Problem[] } | undefined
  return () => {
    if (!store.gate.isOpen) return []
    const members = peers.recordedMembers
    if (planned?.members !== members) {
      planned = { members, found: listProblems(configuration, members, identity.clusterId) }
    }
    return planned.found
  }
}

async function warnOfDirectory(startup: IdentifiedStartup): Promise<void> {
  const { logger } = startup.environment
  if (startup.directory?.hasFragileLock) {
    logger.warn(
      'the data directory is protected only by a POSIX record lock; do not copy or reopen it from this process',
    )
  }
  const location = directoryOf(startup)
  // An unreadable copy must not keep the member from starting.
  const paths = location ? await new DataCopies(location).paths().catch(() => []) : []
  if (paths.length === 0) return
  logger.warn(`earlier data of this member is set aside; ${advise('delete-set-aside-data')}`, {
    paths,
  })
}

async function migrate({ environment }: Startup, directory: DataDirectory): Promise<void> {
  const { disk, logger, signal } = environment
  if (disk.logStorage !== undefined) return
  await migrateData({
    storage: directory.storage,
    levelFolder: directory.identity.engine === 'level' ? directory.levelFolder : undefined,
    openEngine: (options) => disk.openEngine(options),
    logger,
    signal,
  })
}
