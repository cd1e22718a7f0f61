import type { ArchiveStatus } from '../../wire/index.js'

/** A member's backups as they are now. Empty if it takes none. */
export interface BackupReport {
  /** Unix time in milliseconds of the latest valid backup, if one is known. */
  readonly lastBackupMs?: number | undefined
  /** Whether a backup is due and the last attempt failed. */
  readonly isFailing?: boolean | undefined
  /** Undefined while the member's keys do not match the backup, and so say nothing about it. */
  readonly isEncrypted?: boolean | undefined
  /** Undefined if the member would omit topic records, but the cluster has no topics. */
  readonly omitsRecords?: boolean | undefined
  /** Undefined if continuous backup is off. */
  readonly archive?: ArchiveStatus | undefined
}

export interface MemberBackups {
  backups(): BackupReport
}
