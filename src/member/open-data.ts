import { WorkCounts } from '../api/http/index.js'
import { toHexId } from '../base/ids.js'
import type { NodeStorage } from '../consensus/driver/index.js'
import type { ReplicatedStore } from '../store/index.js'
import { Bootstrap } from './bootstrap.js'
import type {
  ClusterMember,
  DataDirectory,
  MemberIdentity,
} from './data-directory/data-directory.js'
import type { MemberTls } from './environment.js'
import { findCluster } from './join.js'
import { migrateData } from './migrations/index.js'
import { openMemberStore } from './open-store.js'
import { PeerHost, peerConnectionOptions } from './peer-host.js'
import { ProcessStatuses } from './process-statuses.js'
import { removedError } from './self-replacement.js'
import type { Startup } from './startup.js'

export interface OpenedData {
  readonly store: ReplicatedStore
  readonly identity: MemberIdentity
  /** Whether the member started with data from a previous run. */
  readonly hasData: boolean
  readonly peers: PeerHost
  readonly tls: MemberTls
  readonly work: WorkCounts
  readonly statuses: ProcessStatuses
  /** Location of the log. Undefined if it is in memory. */
  readonly storage: NodeStorage | undefined
}

interface Membership {
  readonly bootstrap: Bootstrap
  /** The members that are known before the store is open. */
  readonly members: readonly ClusterMember[]
}

/** Establishes the member's identity, and opens its data directory, peer connections and store. */
export async function openData(startup: Startup, discardsData: boolean): Promise<OpenedData> {
  const { configuration, environment, cleanup, fatalErrors } = startup
  const { clock, disk, network, logger, signal, tuning } = environment
  await network.checkAddresses([
    ...configuration.listenClientUrls,
    ...(configuration.listenPeerUrls ?? []),
  ])
  signal?.throwIfAborted()
  const found = await Bootstrap.inspect(configuration, disk, tuning?.release?.version)
  const tls = await openTls(startup)
  const { bootstrap, members } = await joinIfNew(startup, found, tls, discardsData)
  const { identity, hasData } = bootstrap
  const work = new WorkCounts()
  let directory: DataDirectory | undefined
  // Deferred first so that it runs last: the directory's next owner must find the ports free.
  cleanup.defer(() => directory?.close())
  if (!bootstrap.mustAskPeers) directory = await bootstrap.openDirectory(logger)
  if (hasData && directory !== undefined) await migrate(startup, directory)
  logStart(startup, { bootstrap, members })
  let isOpen = false
  const peers = await PeerHost.open({
    configuration,
    environment,
    identity,
    members,
    hasData,
    work,
    tls: tls.peers,
    onRemoved: () => fatalErrors.report(removedError(configuration, identity, hasData || isOpen)),
  })
  cleanup.defer(() => peers.close())
  if (bootstrap.mustAskPeers) {
    const others = members.filter(({ id }) => id !== identity.memberId)
    bootstrap.requireFirstStart(await peers.bootstrapCheck.findConflict(others, signal))
    // A peer may have reported that this member was removed.
    if (fatalErrors.first !== undefined) throw fatalErrors.first
    directory = await bootstrap.openDirectory(logger)
  }
  const location = disk.logStorage ?? directory?.storage
  const storage = location && { ...location, ...tuning?.storage }
  const onFatal = fatalErrors.report
  const store = await openMemberStore({
    configuration,
    environment,
    identity,
    directory,
    storage,
    work,
    peers,
    onFatal,
  })
  cleanup.defer(() => store.close())
  isOpen = true
  await directory?.minVersion.settled()
  const backups = configuration.backups && work
  const statuses = new ProcessStatuses({
    store,
    tls,
    backups,
    dateMs: clock.dateMs,
    peers: peers.bootstrapCheck,
  })
  peers.serveFrom(store, statuses)
  if (store.wasRemoved(identity.memberId)) throw removedError(configuration, identity)
  return { store, identity, hasData, peers, tls, work, statuses, storage }
}

async function openTls({ configuration, environment }: Startup): Promise<MemberTls> {
  if (configuration.clientTls === undefined && configuration.peerTls === undefined) {
    return { clients: undefined, peers: undefined }
  }
  return environment.network.openTls(configuration, environment.logger)
}

/** A joining member without data gets its identity from the cluster. */
async function joinIfNew(
  { configuration, environment: { clock, network, signal } }: Startup,
  bootstrap: Bootstrap,
  { peers: peerTls }: MemberTls,
  discardsData: boolean,
): Promise<Membership> {
  const { hasData, identity } = bootstrap
  if (!discardsData && (hasData || configuration.initialClusterState === 'new')) {
    return { bootstrap, members: identity.founders }
  }
  const tls = () => (peerTls === undefined ? {} : peerConnectionOptions(configuration, peerTls))
  const found = await findCluster(configuration, { clock, network, tls, signal })
  if (discardsData) await bootstrap.discardData()
  return { bootstrap: bootstrap.joining(found.identity), members: found.members }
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

function logStart(
  { configuration, environment: { logger } }: Startup,
  { bootstrap: { identity, hasData }, members }: Membership,
): void {
  logger.info('starting member', {
    name: configuration.name,
    memberId: toHexId(identity.memberId),
    clusterId: toHexId(identity.clusterId),
    engine: identity.engine,
    dataDirectory: configuration.dataDirectory ?? 'none',
    members: members.map(({ id, name }) => `${name}=${toHexId(id)}`),
  })
  if (configuration.forceNewCluster) {
    logger.warn(
      hasData
        ? 'removing all other members from the cluster; omit --force-new-cluster on the next start'
        : '--force-new-cluster has no effect: the member has no data',
    )
  }
}
