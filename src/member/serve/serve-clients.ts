import { auditedSetup, auditStep } from '../../api/grpc/index.js'
import { lazy } from '../../base/async/lazy.js'
import type { BootstrapRecord } from '../../store/index.js'
import { gateStep, type ProgramStore, type SetupStore, wrapStore } from '../../store/index.js'
import type { Topics } from '../../topics/controller/index.js'
import { clusterWaitOf } from '../cluster-wait.js'
import type { MemberConfiguration } from '../configuration/index.js'
import type { MemberIdentity } from '../data-directory/member-identity.js'
import type { ClientListener } from '../environment.js'
import type { OpenedData, ServingExtras } from '../open/open-data.js'
import { checkAppliedAuth } from '../peers/exposure.js'
import { spaceHint } from '../report/cluster-log.js'
import { reportIfSlow } from '../start-waits.js'
import { observePeers, openPortsWhenServing } from './hold-ports.js'
import { enableInitialAuth } from './initial-auth.js'
import { openTopics } from './open-topics.js'

/** Grace period for in-flight requests at shutdown. */
const closeGraceMs = 700

const awaitedQuorum =
  'waiting for a quorum; start the other members, and check their peer URLs and certificates'

interface Listening {
  readonly host: ClientListener
  readonly topics: Topics
}

/**
 * Listens for clients once a leader is known and the log is applied, or after
 * `--wait-cluster-ready-timeout`, as in etcd. The store's gate decides when they are served.
 */
export async function serveClients(
  data: OpenedData,
  extras: ServingExtras,
): Promise<Listening & { readonly caughtUp: Promise<void> }> {
  const { logger, prepare } = data.environment
  const { configuration, store, identity, clientPorts } = data
  const { initialAuth, waitClusterReadyTimeoutMs } = configuration
  const { gate } = store
  const waitFor = (timeoutMs?: number) => clusterWaitOf(data, timeoutMs)
  const listenOnce = lazy(() => listen(data, extras))
  gate.awaitData(data.peers.directory.standing)
  observePeers(data)
  let settled: Pick<BootstrapRecord, 'compactsEarly'> | undefined
  const describe = () => {
    const { standing } = data.peers.directory
    settled ??= earlyCompactionToRecord(data)
    return { ...standing, ...settled }
  }
  const caughtUp = waitFor()
    .untilApplied(store)
    .then(() => {
      checkCaughtUp(data)
      // Settles whether the cluster is new before clients can write.
      describe()
      gate.markCaughtUp()
    })
  // It may outlast the start, and then fails at shutdown.
  caughtUp.catch(() => {})
  // Operators take the start as the end of a restore, a migration or --initial-auth.
  const setup = Promise.all([
    (configuration.restoreIfEmpty || configuration.migrateFromEtcd) &&
      store.getRaftStatus().applied === 0 &&
      caughtUp,
    initialAuth && enableInitialAuth(setupStoreOf(data), waitFor(), logger),
  ])
  if (!(await waitFor(waitClusterReadyTimeoutMs).untilDone(setup))) {
    gate.awaitSetup()
    await listenOnce()
    logger.info(`waiting for a quorum to finish the setup; ${clientPorts.description}`)
    await reportIfSlow(data.environment, awaitedQuorum, setup)
  }
  const clusterWait = waitFor(waitClusterReadyTimeoutMs)
  const isReady = await clusterWait.untilDone(caughtUp)
  const prepared = prepare?.(setupStoreOf(data), caughtUp)
  if (prepared) await reportIfSlow(data.environment, awaitedQuorum, prepared)
  gate.finishSetup()
  const { host, topics } = await listenOnce()
  const portsOpened = openPortsWhenServing(data)
  store.leases.resumeExpiry()
  const self = {
    id: identity.memberId,
    name: configuration.name,
    peerUrls: ownPeerUrls(configuration, identity),
    clientUrls: host.advertisedUrls,
  }
  const published = store.publish(self, describe)
  if (!isReady || !(await clusterWait.untilDone(published))) {
    logger.warn(
      gate.isOpen
        ? 'timed out waiting for the cluster; serving clients without a leader'
        : `timed out waiting for the cluster; ${clientPorts.description} until this member has caught up`,
    )
  }
  if (gate.isOpen) await waitFor().untilDone(portsOpened)
  const { quotaBytes, quotaUsedBytes } = store.storageStatus()
  if (quotaBytes > 0 && quotaUsedBytes >= quotaBytes) {
    const fields = { quotaBytes, quotaUsedBytes, hint: spaceHint }
    logger.warn('storage quota exceeded; writes are rejected until space is freed', fields)
  }
  return { host, topics, caughtUp }
}

/** Authentication may have been enabled in this member's absence. The start may be over by now. */
function checkCaughtUp(data: OpenedData): void {
  try {
    checkAppliedAuth(data)
  } catch (error) {
    data.fatalErrors.report(error as Error)
    throw error
  }
}

async function listen(data: OpenedData, extras: ServingExtras): Promise<Listening> {
  const { network, logger } = data.environment
  const { configuration, cleanup, store, tls, work, statuses, clientPorts } = data
  const topics = openTopics(data, extras.partitionSources())
  cleanup.defer(() => topics.close())
  // Runs after the clients are drained, so that their last writes are backed up.
  cleanup.defer(() => extras.close())
  const host = await clientPorts.listen((isSuspended) =>
    network.listenForClients({
      isSuspended,
      configuration,
      store,
      topics,
      statuses,
      audit: data.audit,
      predecessor: data.waitingListener,
      tls: tls.clients,
      work,
      logger,
    }),
  )
  cleanup.defer(() => host.close(closeGraceMs))
  cleanup.defer(() => clientPorts.stop())
  return { host, topics }
}

/** Call after {@link serveClients}. */
export function programStoreOf({ store, audit }: OpenedData): ProgramStore {
  return wrapStore(store, [gateStep(store.gate), ...(audit ? [auditStep(audit)] : [])])
}

/** Does not wait for the gate, which stays shut until the setup is done. */
function setupStoreOf({ store, audit }: OpenedData): SetupStore {
  return audit === undefined ? store : auditedSetup(store, audit)
}

/** Recorded peer URLs take precedence over the flags, which apply only at bootstrap. */
function ownPeerUrls(
  { initialAdvertisePeerUrls }: MemberConfiguration,
  { initialMembers, memberId }: MemberIdentity,
): readonly string[] {
  const urls = initialMembers.find(({ id }) => id === memberId)?.peerUrls ?? []
  return urls.length > 0 ? urls : initialAdvertisePeerUrls
}

/** History that a recovery has kept may be of a cluster that never compacted, so it needs a retention. */
function earlyCompactionToRecord({
  configuration,
  store,
  peers,
}: OpenedData): Pick<BootstrapRecord, 'compactsEarly'> {
  const { earlyCompaction, keepsAllHistory } = configuration
  if (earlyCompaction === 'off' || !store.status.isNew(peers.directory.standing.restoredRevision))
    return {}
  return { compactsEarly: keepsAllHistory || store.status.hasHistory ? 'withRetention' : 'always' }
}
