import {
  type ActivityLog,
  type MemberActivities,
  type MemberStatuses,
  statusOf,
} from '../api/grpc/index.js'
import type { WorkCounts } from '../api/http/index.js'
import type { CancelSignal } from '../base/cancel-signal.js'
import { etcdApiVersion, etcdStorageVersion } from '../base/version.js'
import type { ReplicatedStore } from '../store/index.js'
import {
  type BackupStatus,
  CertificateStatus,
  type GetClientActivityRequest,
  type GetClientActivityResponse,
  MemberStatus,
} from '../wire/index.js'
import type { BackupCounts } from './backup/scheduled-backups.js'
import type { BootstrapCheck } from './bootstrap/bootstrap-check.js'
import type { MemberTls } from './environment.js'

export const versions = { api: etcdApiVersion, storage: etcdStorageVersion }

export interface ProcessStatusesOptions {
  readonly store: ReplicatedStore
  readonly tls: MemberTls
  readonly dateMs: () => number
  readonly peers: Pick<BootstrapCheck, 'statusOf' | 'activityOf'>
  readonly activity: ActivityLog
  readonly problems: () => string[]
  /** Undefined if scheduled backups are disabled. */
  readonly backups: (BackupCounts & Pick<WorkCounts, 'archive'>) | undefined
}

/**
 * Reports the status of this member, its certificates, its backups and its clients' activity, and
 * fetches those of peers.
 */
export class ProcessStatuses implements MemberStatuses, MemberActivities {
  readonly activity: ActivityLog
  readonly #options: ProcessStatusesOptions
  readonly #reported = new Set<string>()

  constructor(options: ProcessStatusesOptions) {
    this.#options = options
    this.activity = options.activity
  }

  /** Adds a problem, with its remedy, to the status for the life of the process. */
  report(problem: string): void {
    this.#reported.add(problem)
  }

  own(): MemberStatus {
    const { store, tls, backups, dateMs } = this.#options
    const certificates = Object.entries(tls).flatMap(([shownTo, options]) => {
      const validUntilMs = options?.credentials.current.validUntilMs
      if (validUntilMs === undefined) return []
      return CertificateStatus.create({ shownTo, validUntil: Math.floor(validUntilMs / 1000) })
    })
    const memberId = store.getRaftStatus().nodeId
    return MemberStatus.create({
      memberId,
      status: statusOf(store, versions),
      certificates,
      backups: backups && backupStatus(backups, dateMs()),
      archive: backups?.archive?.(),
      problems: { descriptions: [...this.#options.problems(), ...this.#reported] },
    })
  }

  ask(memberId: bigint, signal: CancelSignal): Promise<MemberStatus> {
    return this.#options.peers.statusOf(memberId, signal)
  }

  askActivity(
    memberId: bigint,
    request: GetClientActivityRequest,
    signal: CancelSignal,
  ): Promise<GetClientActivityResponse> {
    return this.#options.peers.activityOf(memberId, request, signal)
  }
}

function backupStatus(
  { lastBackupMs, isBackupFailing: failing }: BackupCounts,
  nowMs: number,
): BackupStatus {
  if (lastBackupMs === undefined) return { ageSeconds: -1, failing }
  // The member that wrote it may have a clock that is ahead.
  return { ageSeconds: Math.max(0, Math.floor((nowMs - lastBackupMs) / 1000)), failing }
}
