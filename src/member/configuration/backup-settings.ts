import { resolve, sep } from 'node:path'
import { isS3Url, parseS3Url, rejectUnsupportedUrl } from '../../archive/target/index.js'
import { messageOf } from '../../base/errors/errors.js'
import { noBackupKey } from './backup-key.js'
import type { Checks } from './checks.js'
import { startsAtHome } from './file-paths.js'
import type { RawValues, SettingName, SettingValues } from './settings/settings.js'

export interface BackupConfiguration {
  /** An absolute path, or `s3://bucket/prefix`. */
  readonly directory: string
  /** An absolute path. Undefined if backups are not encrypted. */
  readonly keyFile?: string | undefined
  readonly everyMs: number
  /** Number of backups to keep. */
  readonly keep: number
  readonly includesRecords: boolean
  /** Undefined with `--backup-continuous=false`. */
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
  const { 'backup-every': everyMs, 'backup-key-file': keyFile } = values
  return {
    directory: isS3Url(directory) ? directory : resolve(directory),
    ...(keyFile !== undefined && keyFile !== noBackupKey && { keyFile: resolve(keyFile) }),
    everyMs,
    keep: keepOf(values),
    includesRecords: values['backup-include-records'],
    ...(values['backup-continuous'] && {
      continuous: {
        intervalMs: values['backup-segment-interval'] ?? (isS3Url(directory) ? 5000 : 1000),
        retentionMs: retentionOf(values),
      },
    }),
  }
}

const weekMs = 7 * 24 * 3_600_000
const defaultKeep = 7

/** The newest snapshot may have just been taken, so it covers none of the retention. */
function keepOf(values: SettingValues): number {
  const { 'backup-keep': keep, 'backup-retention': retentionMs } = values
  if (keep !== undefined) return keep
  if (retentionMs === undefined || values['backup-continuous']) return defaultKeep
  return Math.ceil(retentionMs / values['backup-every']) + 1
}

/** The default deletes nothing that scheduled snapshots with the same settings would keep. */
function retentionOf(values: SettingValues): number {
  return values['backup-retention'] ?? Math.max(weekMs, scheduledSpanMs(values))
}

function scheduledSpanMs(values: SettingValues): number {
  return keepOf(values) * values['backup-every']
}

const continuousSettings: readonly SettingName[] = ['backup-segment-interval', 'backup-retention']
const scheduleSettings: readonly SettingName[] = [
  'backup-continuous',
  'restore-if-empty',
  'backup-key-file',
  'backup-every',
  'backup-keep',
  'backup-include-records',
]

/** Rejects settings under which no backup would be written, or none would outlast the data. */
export function checkBackups(raw: RawValues, checks: Checks, dataDirectory: string): void {
  const { values } = checks
  const directory = values['backup-directory']
  const isTurnedOff = !values['backup-continuous']
  if (directory !== undefined) {
    checks.compare('backup-directory', ['data-dir'], () =>
      locationProblem(directory, dataDirectory),
    )
    return
  }
  // Turning the backup off leaves the settings of the continuous one unused on purpose.
  const names = isTurnedOff ? scheduleSettings : [...scheduleSettings, ...continuousSettings]
  for (const name of names.filter((each) => isOn(raw, values, each)))
    checks.compare(name, ['backup-directory'], () => 'requires --backup-directory')
}

function isOn(raw: RawValues, values: SettingValues, name: SettingName): boolean {
  const value = values[name]
  return raw.has(name) && value !== undefined && value !== false && value !== noBackupKey
}

/** Warns of each setting that will not do what it appears to do. */
export function backupWarnings(raw: RawValues, values: SettingValues): string[] {
  if (values['backup-directory'] === undefined) return []
  const warnings: string[] = []
  const warn = (name: SettingName, text: string) =>
    warnings.push(`${raw.get(name)?.origin}: ${text}`)
  if (!values['backup-continuous']) {
    if (values['backup-keep'] !== undefined && values['backup-retention'] !== undefined)
      warn('backup-retention', 'has no effect with --backup-continuous=false and --backup-keep')
    return warnings
  }
  const retentionMs = retentionOf(values)
  if (keepOf(values) !== defaultKeep && retentionMs !== scheduledSpanMs(values))
    warn(
      'backup-keep',
      'does not limit the snapshots of --backup-continuous; use --backup-retention',
    )
  if (retentionMs < values['backup-every']) {
    const text =
      'backups are kept for up to twice --backup-every, which is longer than --backup-retention'
    warn('backup-retention', text)
  }
  return warnings
}

/** Does not quote a URL, which may contain credentials. */
function locationProblem(location: string, dataDirectory: string): string | undefined {
  try {
    rejectUnsupportedUrl(location)
    if (isS3Url(location)) {
      parseS3Url(location)
      return undefined
    }
  } catch (error) {
    return messageOf(error)
  }
  if (startsAtHome(location)) return '"~" is not expanded; use an absolute path'
  return `${resolve(location)}${sep}`.startsWith(`${dataDirectory}${sep}`)
    ? 'is inside the data directory, so the backups would be lost with the data; move them elsewhere'
    : undefined
}
