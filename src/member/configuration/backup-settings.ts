import { resolve, sep } from 'node:path'
import {
  isS3Url,
  isUnsupportedUrl,
  parseS3Url,
  rejectUnsupportedUrl,
} from '../../archive/target/index.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import type { RawValues, SettingName, SettingValues } from './settings/settings.js'

export interface BackupConfiguration {
  /** An absolute path, or `s3://bucket/prefix`. */
  readonly directory: string
  /** Whether {@link directory} is a local path that was given as a URL, such as `gs://bucket`. */
  readonly isUnsupportedUrl?: true
  /** An absolute path. Undefined if backups are not encrypted. */
  readonly keyFile?: string | undefined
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
  const { 'backup-every': everyMs, 'backup-keep': keep, 'backup-key-file': keyFile } = values
  return {
    directory: backupLocation(directory, values['backup-continuous']),
    ...(isUnsupportedUrl(directory) && { isUnsupportedUrl: true }),
    ...(keyFile !== undefined && { keyFile: resolve(keyFile) }),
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
    // Scheduled backups accept any path.
    if (isContinuous) rejectUnsupportedUrl(text)
    if (!isS3Url(text)) return resolve(text)
    parseS3Url(text)
    return text
  } catch (error) {
    throw configurationError(`--backup-directory: ${messageOf(error)}`, error)
  }
}

const continuousSettings: readonly SettingName[] = ['backup-segment-interval', 'backup-retention']
const dependentSettings: readonly SettingName[] = [
  'backup-key-file',
  'backup-every',
  'backup-keep',
  'backup-include-records',
  ...continuousSettings,
]

/** Warns of each setting that will not do what it appears to do. */
export function backupWarnings(
  raw: RawValues,
  values: SettingValues,
  dataDirectory: string,
): string[] {
  const warn = (name: SettingName, text: string): string[] => {
    const origin = raw.get(name)?.origin
    const isOff = values[name] === undefined || values[name] === false
    return origin === undefined || isOff ? [] : [`${origin}: ${text}`]
  }
  const directory = values['backup-directory']
  if (directory === undefined) {
    const text = 'has no effect without --backup-directory; no backups are written'
    return dependentSettings.flatMap((name) => warn(name, text))
  }
  const problem = locationProblem(directory, dataDirectory)
  const warnings = problem === undefined ? [] : warn('backup-directory', problem)
  if (!values['backup-continuous']) {
    const text = `has no effect without --backup-continuous; only snapshots are written, and the newest ${values['backup-keep']} are kept (--backup-keep)`
    return [...warnings, ...continuousSettings.flatMap((name) => warn(name, text))]
  }
  const keepText = 'does not limit the snapshots of --backup-continuous; use --backup-retention'
  warnings.push(...warn('backup-keep', keepText))
  if (values['backup-retention'] < values['backup-every']) {
    const text =
      'backups are kept for up to twice --backup-every, which is longer than --backup-retention'
    warnings.push(...warn(raw.has('backup-retention') ? 'backup-retention' : 'backup-every', text))
  }
  return warnings
}

/** Does not quote a URL, which may contain credentials. */
function locationProblem(location: string, dataDirectory: string): string | undefined {
  if (isS3Url(location)) return undefined
  if (isUnsupportedUrl(location)) {
    return 'only s3://BUCKET/PREFIX is supported as a URL, so backups go to a local directory of that name'
  }
  if (/^~(?:\/|$)/.test(location)) {
    return '"~" is not expanded, so backups go to a directory of that name in the working directory'
  }
  return `${resolve(location)}${sep}`.startsWith(`${dataDirectory}${sep}`)
    ? 'is inside the data directory, so the backups would be lost with the data'
    : undefined
}
