import { type MemberStatuses, statusOf } from '../api/grpc/index.js'
import type { CancelSignal } from '../base/cancel-signal.js'
import type { ReplicatedStore } from '../store/index.js'
import { type BackupStatus, CertificateStatus, MemberStatus } from '../wire/index.js'
import type { BootstrapCheck } from './bootstrap.js'
import { versions } from './client-host.js'
import type { BackupCounts } from './scheduled-backups.js'
import type { MemberTls } from './tls.js'

export interface ProcessStatusesOptions {
  readonly store: ReplicatedStore
  readonly tls: MemberTls
  readonly peers: Pick<BootstrapCheck, 'statusOf'>
  /** Undefined if scheduled backups are disabled. */
  readonly backups: BackupCounts | undefined
}

/**
 * Reports the status of this member, its certificates and its backups, and fetches the status of
 * peers.
 */
export class ProcessStatuses implements MemberStatuses {
  readonly #options: ProcessStatusesOptions

  constructor(options: ProcessStatusesOptions) {
    this.#options = options
  }

  own(): MemberStatus {
    const { store, tls, backups } = this.#options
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
      backups: backups && backupStatus(backups),
    })
  }

  ask(memberId: bigint, signal: CancelSignal): Promise<MemberStatus> {
    return this.#options.peers.statusOf(memberId, signal)
  }
}

function backupStatus({ lastBackupMs, isBackupFailing: failing }: BackupCounts): BackupStatus {
  if (lastBackupMs === undefined) return { ageSeconds: -1, failing }
  // The member that wrote it may have a clock that is ahead.
  return { ageSeconds: Math.max(0, Math.floor((Date.now() - lastBackupMs) / 1000)), failing }
}
