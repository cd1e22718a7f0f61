import {
  type ActivityLog,
  clusterStatus,
  type MemberActivities,
  type MemberStatuses,
  statusOf,
  statusTimeoutMs,
} from '../../api/grpc/index.js'
import type { BackupReport, MemberBackups } from '../../api/http/index.js'
import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { asProgram, program } from '../../base/caller.js'
import { toHexId } from '../../base/ids.js'
import { withDeadline } from '../../base/time/clock.js'
import { etcdApiVersion, etcdStorageVersion, metastoreVersion } from '../../base/version.js'
import { type ClockReading, clockSkewOf } from '../../domain/problems/clocks.js'
import { findProblems } from '../../domain/problems/find-problems.js'
import { hintFor } from '../../domain/problems/kinds.js'
import { nameOf, type Observation } from '../../domain/problems/observation.js'
import type { ReplicatedStore } from '../../store/index.js'
import {
  type BackupStatus,
  Finding,
  type GetClientActivityRequest,
  type GetClientActivityResponse,
  type GetClusterStatusResponse,
  MemberStatus,
} from '../../wire/index.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import { isUnfitForPeers } from '../peers/exposure.js'
import type { PeerHost } from '../peers/peer-host.js'
import type { ConnectedStartup } from '../startup.js'
import { certificateStatuses } from './tls-status.js'

export const versions = { api: etcdApiVersion, storage: etcdStorageVersion }

/** Time for a snapshot to be saved, and for another member to take over. */
const backupGraceMs = 5 * 60_000
/** The reported problems that make `status` fail even without `--check`. */
const unhealthyKinds = ['member-unconfirmed', 'backup-unused'] as const

export interface ProcessStatusesOptions
  extends Pick<ConnectedStartup, 'configuration' | 'environment' | 'tls' | 'problems'> {
  readonly peers: PeerHost
  readonly store: ReplicatedStore
  readonly activity: ActivityLog
  /** Has the former members that a recovery still waits for. */
  readonly progress: { readonly awaited: readonly ClusterMember[] }
}

/**
 * Reports the status of this member, its certificates, its backups and its clients' activity, and
 * fetches those of peers.
 */
export class ProcessStatuses implements MemberStatuses, MemberActivities, MemberBackups {
  readonly activity: ActivityLog
  readonly #options: ProcessStatusesOptions
  readonly #startMs: number
  #backupSource: (() => BackupReport) | undefined

  constructor(options: ProcessStatusesOptions) {
    this.#options = options
    this.activity = options.activity
    this.#startMs = options.environment.clock.nowMs()
  }

  /** The backups are created later than the statuses, which they read to choose a writer. */
  registerBackups(source: () => BackupReport): void {
    this.#backupSource = source
  }

  backups(): BackupReport {
    return this.#backupSource?.() ?? {}
  }

  own(): MemberStatus {
    const { environment, store, tls, peers, problems, progress } = this.#options
    const memberId = store.getRaftStatus().nodeId
    const findings = problems.current().map(Finding.create)
    const descriptions = unhealthyKinds.flatMap((kind) =>
      findings
        .filter(({ id }) => id === kind)
        .map(({ detail }) => `${detail}; ${hintFor(kind).replace(/\n */g, ' ')}`),
    )
    const peerIds = peers.members.map(({ id }) => id).filter((id) => id !== memberId)
    const backups = this.backups()
    const awaited = progress.awaited.map(({ id, name, peerUrls }) => ({
      memberId: id,
      name,
      peerUrls: [...peerUrls],
    }))
    return MemberStatus.create({
      memberId,
      status: statusOf(store, versions),
      certificates: certificateStatuses(tls),
      backups: this.#backupStatus(backups),
      archive: backups.archive,
      problems: { descriptions, findings },
      version: environment.tuning?.release?.version ?? metastoreVersion,
      historySeconds: store.status.historySeconds,
      hasMemoryAlarm: store.status.memory().alarms > 0,
      recovery: awaited.length > 0 ? { awaited } : undefined,
      exposedPeerUrl: peers.exposedUrl,
      hasUnfitPeerCertificate: isUnfitForPeers(peers) || undefined,
      links: { down: peerIds.filter((id) => !peers.isConnected(id)).map(toHexId) },
    })
  }

  async survey(signal?: CancelSignal): Promise<GetClusterStatusResponse> {
    const { store, environment } = this.#options
    const { clock } = environment
    const known = await store.members()
    const [response, clocks] = await Promise.all([
      clusterStatus(
        { store, clock, statuses: this },
        signal ? { signal, caller: program } : asProgram,
      ),
      withDeadline({ clock, timeoutMs: statusTimeoutMs, signal }, (source) =>
        Promise.all(known.map((member) => this.#readClock(member, source))),
      ),
    ])
    const members = response.members.map((each) =>
      MemberStatus.create({
        ...each,
        version: each.version ?? store.status.versionOf(each.memberId),
      }),
    )
    const observations = known.map((member) => {
      const details = members.find(({ memberId }) => memberId === member.id)
      return { member, status: details?.status, details }
    })
    const findings = findProblems(observations, clock.dateMs(), clockSkewOf(clocks.flat()))
    return { members, problems: { descriptions: [], findings: findings.map(Finding.create) } }
  }

  ask(memberId: bigint, signal: CancelSignal): Promise<MemberStatus> {
    return this.#options.peers.requests.statusOf(memberId, signal)
  }

  askActivity(
    memberId: bigint,
    request: GetClientActivityRequest,
    signal: CancelSignal,
  ): Promise<GetClientActivityResponse> {
    return this.#options.peers.requests.activityOf(memberId, request, signal)
  }

  /** Returns nothing if the member does not respond. */
  async #readClock(member: Observation['member'], signal: CancelSignal): Promise<ClockReading[]> {
    const { store, peers, environment } = this.#options
    const name = nameOf({ member })
    if (member.id === store.getRaftStatus().nodeId) return [{ name, atLeastMs: 0, atMostMs: 0 }]
    const sentMs = environment.clock.dateMs()
    const dateMs = await peers.requests.dateOf(member.id, signal).catch(() => undefined)
    if (dateMs === undefined) return []
    return [{ name, atLeastMs: dateMs - environment.clock.dateMs(), atMostMs: dateMs - sentMs }]
  }

  #backupStatus({
    lastBackupMs,
    isFailing: failing = false,
    isEncrypted: encrypted,
    omitsRecords,
  }: BackupReport): BackupStatus | undefined {
    const { configuration, environment } = this.#options
    if (configuration.backups === undefined) return undefined
    const { clock } = environment
    // The member that wrote it may have a clock that is ahead.
    const ageMs =
      lastBackupMs === undefined ? undefined : Math.max(0, clock.dateMs() - lastBackupMs)
    const waitedMs = ageMs ?? clock.nowMs() - this.#startMs
    const overdue = waitedMs > 2 * configuration.backups.everyMs + backupGraceMs
    return {
      ageSeconds: ageMs === undefined ? -1 : Math.floor(ageMs / 1000),
      failing,
      overdue,
      encrypted,
      omitsRecords,
    }
  }
}
