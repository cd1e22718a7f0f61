import { WorkCounts } from '../../api/http/index.js'
import { isTargetUnavailable } from '../../archive/target/index.js'
import { lazy } from '../../base/async/lazy.js'
import type { CopyOrigin } from '../../base/disk/set-aside.js'
import { withCleanup } from '../../base/errors/cleanup.js'
import { messageOf } from '../../base/errors/errors.js'
import { pause } from '../../base/time/clock.js'
import { SeedOffer } from '../../wire/index.js'
import { checkInitialCluster, type MemberConfiguration } from '../configuration/index.js'
import type { DataDirectory } from '../data-directory/data-directory.js'
import { RecoveryFile, readRecoveryRecord } from '../data-directory/recovery-record.js'
import type { MemberTls } from '../environment.js'
import type { EtcdSource } from '../etcd/etcd-source.js'
import { logWait, reportIfSlow } from '../start-waits.js'
import {
  type ConfirmSeed,
  type ConnectedStartup,
  hasOnlyCopy,
  type IdentifiedStartup,
  type Start,
  type Startup,
} from '../startup.js'
import { serveOffer } from './ask-peers.js'
import { decide, pollIntervalMs } from './decide.js'
import { withDiscoveredMembers } from './discovery.js'
import { type FoundArchive, identityFromFlags } from './facts.js'
import { peersToAsk } from './find-members.js'
import { archiveIntervalMs, Inquiry, type InquiryExtras } from './inquiry.js'
import type { DiskState } from './inspect-disk.js'
import { logStart } from './log-start.js'
import { bootstrapFlags } from './plan-later.js'
import { awaitKey, mayRestore, ownOffer } from './plan-loading.js'
import { directoryOf, type FoundDisk, readDisk, readDiskState } from './read-disk.js'
import type { Wait } from './start-plan.js'
import { copyOriginOf } from './start-plan.js'
import { Waiting } from './waiting.js'

/** Keeps the others from loading too, if they see more of the archive meanwhile. */
const loadingOffer = SeedOffer.create({ appliedIndex: Number.MAX_SAFE_INTEGER })

/** How to start, and where the data is. The sources stay open until it is installed. */
export interface Decision {
  readonly start: Start
  readonly etcd: EtcdSource | undefined
  readonly archive: FoundArchive
  /** Set if the directory holds data that a new install must move aside. */
  readonly setsAside: CopyOrigin | undefined
}

export interface DecideExtras extends InquiryExtras {
  /** Continues what `metastore recover` has prepared, before anything else is decided. */
  readonly resumeRecovery: (
    startup: ConnectedStartup,
    waiting: Waiting,
  ) => Promise<ConfirmSeed | undefined>
}

interface Steps {
  readonly extras: DecideExtras
  readonly install: (startup: Startup, decision: Decision) => Promise<DataDirectory | undefined>
}

interface UndecidedStartup extends Startup, Steps {
  readonly openTls: () => Promise<MemberTls>
  readonly waiting: Waiting
}

/**
 * Decides how the member starts, and has `install` carry that out. Decides again if the backup
 * becomes unreachable meanwhile.
 * @param failure why the previous attempt in this process has stopped
 */
export async function decideStart(
  given: Startup,
  failure: Error | undefined,
  steps: Steps,
): Promise<IdentifiedStartup> {
  await given.environment.network.checkAddresses(given.configuration)
  const tls = lazy(() => openTls(given))
  const waiting = new Waiting(given, tls)
  try {
    const identified = await untilInstalled({ ...given, ...steps, openTls: tls, waiting }, failure)
    return { ...identified, waitingListener: await waiting.settle() }
  } finally {
    // Deferred after the directory, whose next owner must find the ports free.
    given.cleanup.defer(async () => (await waiting.settle())?.destroy())
    given.cleanup.defer(() => given.clientPorts.stop())
  }
}

async function untilInstalled(
  given: UndecidedStartup,
  failure: Error | undefined,
): Promise<IdentifiedStartup> {
  const { clock, logger, signal } = given.environment
  for (; ; await pause(clock, archiveIntervalMs, signal)) {
    signal?.throwIfAborted()
    try {
      return await withCleanup((attempt) => decideAndInstall(given, failure, attempt))
    } catch (error) {
      signal?.throwIfAborted()
      if (!isTargetUnavailable(error)) throw error
      if (error.code === 'backup-key') logWait(logger, awaitKey(error).reason, { error })
      else logWait(logger, 'cannot reach the backup to restore; retrying', { error })
    }
  }
}

async function decideAndInstall(
  { extras, install, openTls, waiting, ...given }: UndecidedStartup,
  failure: Error | undefined,
  attempt: AsyncDisposableStack,
): Promise<IdentifiedStartup> {
  const { markers, cleanup, environment } = given
  const location = directoryOf(given)
  const isRecovering = location && (await readRecoveryRecord(location))
  const confirmSeed = isRecovering
    ? await extras.resumeRecovery({ ...given, tls: await openTls() }, waiting)
    : undefined
  const state = await readDiskState(given)
  const { configuration, disk, etcd } = await readDiskAndFlags(given, state, failure)
  attempt.defer(() => etcd?.close())
  const recovery = location && (await RecoveryFile.open(location))
  const startup: ConnectedStartup = { ...given, configuration, recovery, tls: await openTls() }
  const lostIds = await markers.list('data-lost')
  const inquiry = new Inquiry(startup, extras, disk, lostIds, pollIntervalMs, (facts) =>
    waiting.observe(facts),
  )
  attempt.defer(inquiry.close)
  environment.signal?.addEventListener('abort', inquiry.close)
  attempt.defer(() => environment.signal?.removeEventListener('abort', inquiry.close))

  let offer = () => ownOffer(inquiry.facts)
  const listen = lazy(async () => {
    const identity = etcd?.identity ?? identityFromFlags(bootstrapFlags(inquiry.facts))
    const listener = await serveOffer(startup, identity, () => offer())
    attempt.defer(() => listener.close())
  })
  const onWait = async (wait: Wait): Promise<void> => {
    const { facts } = inquiry
    waiting.report(wait, facts)
    const isAwaited = etcd || mayRestore(facts)
    if (isAwaited && peersToAsk(facts).length > 0) await listen()
  }
  const start = await decide(startup, inquiry, onWait, (wait) => waiting.report(wait))
  waiting.decided(start, inquiry.facts)
  const setsAside = state.kind === 'data' ? copyOriginOf(start, inquiry.facts) : undefined
  const decision = { start, etcd, archive: inquiry.archive, setsAside }
  const lastOffer = start.kind === 'restore' ? loadingOffer : offer()
  offer = () => lastOffer
  inquiry.close()

  await recovery?.requireUnchanged()
  logStart(startup, start)
  const installing = install(startup, decision)
  const directory = await (hasOnlyCopy(start)
    ? reportIfSlow(environment, "loading the cluster's data", installing)
    : installing)
  // Deferred first so that it runs last: the directory's next owner must find the ports free.
  cleanup.defer(() => directory?.close())
  // The data of an earlier seed has been superseded.
  if (recovery?.seed && !confirmSeed && start.kind !== 'restart') await recovery.write(undefined)
  await markers.clear('data-lost', 'outvoted')
  return {
    ...startup,
    start,
    identity: start.identity,
    directory,
    confirmSeed,
    work: new WorkCounts(),
  }
}

/** The initial members matter only to a member without usable data. */
async function readDiskAndFlags(
  given: Startup,
  state: DiskState,
  failure: Error | undefined,
): Promise<FoundDisk & Pick<Startup, 'configuration'>> {
  const found = await readDisk(given, state, failure)
  if (!['empty', 'lost', 'damaged'].includes(found.disk.kind)) {
    return { ...found, configuration: given.configuration }
  }
  const configuration = await reportIfSlow(
    given.environment,
    "waiting for the initial members' DNS names to resolve",
    withInitialMembers(given),
  )
  // Discovery can change the ID after which the markers are named.
  return { ...(await readDisk({ ...given, configuration }, state, failure)), configuration }
}

/** A problem with the list is left to the planner, because a member that has moved can still rejoin. */
async function withInitialMembers({
  configuration,
  environment,
}: Startup): Promise<MemberConfiguration> {
  const { clock, network, signal } = environment
  const accepted = { ...configuration, initialClusterProblem: undefined }
  if (configuration.discovery !== undefined) return withDiscoveredMembers(accepted, environment)
  try {
    await checkInitialCluster(configuration, { clock, lookUp: network.lookUp, signal })
    return accepted
  } catch (error) {
    if (configuration.initialClusterProblem?.unlessSameAs === undefined) throw error
    return {
      ...configuration,
      initialAdvertisePeerUrls: configuration.givenPeerUrls,
      initialClusterProblem: { message: messageOf(error) },
    }
  }
}

export async function openTls({ configuration, environment }: Startup): Promise<MemberTls> {
  if (configuration.clientTls === undefined && configuration.peerTls === undefined) {
    return { clients: undefined, peers: undefined }
  }
  return environment.network.openTls(configuration, environment.logger)
}
