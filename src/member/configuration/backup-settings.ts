import { resolve } from 'node:path'
import { isS3Url, parseS3Url, rejectUnsupportedUrl } from '../../archive/target/index.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import type { SettingValues } from './settings/settings.js'

export interface BackupConfiguration {
  /** An absolute path, or `s3://bucket/prefix`. */
  readonly directory: string
  readonly everyMs: number
  /** Number of backups to keep. */
  readonly keep: number
  readonly includesRecords: boolean
  /** Undefined without `--backup-continuous`. */
  readonly continuous?: ContinuousBackupConfiguration | undefined
}

export interface ContinuousBackupConfiguration {
  /** The interval between segments. */
  readonly intervalMs: number
  readonly retentionMs: number
}

export function backupConfiguration(values: SettingValues): BackupConfiguration | undefined {
  const directory = values['backup-directory']
  if (directory === undefined) return undefined
  const { 'backup-every': everyMs, 'backup-keep': keep } = values
  return {
    directory: backupLocation(directory, values['backup-continuous']),
    everyMs,
    keep,
    includesRecords: values['backup-include-records'],
    ...(values['backup-continuous'] && {
      continuous: {
        intervalMs: values['backup-segment-interval'] ?? (isS3Url(directory) ? 5000 : 1000),
        retentionMs: values['backup-retention'],
      },
    }),
  }
}

function backupLocation(text: string, isContinuous: boolean): string {
  try {
    // Scheduled backups accept any path, as in 0.3.0.
    if (isContinuous) rejectUnsupportedUrl(text)
    if (!isS3Url(text)) return resolve(text)
    parseS3Url(text)
    return text
  } catch (error) {
    throw configurationError(`--backup-directory: ${messageOf(error)}`, error)
  }
}
