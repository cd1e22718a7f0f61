// `recover` reads two backups, the source and the member's own, but has one `--backup-key-file`.

import { resolve } from 'node:path'
import { isS3Url, parseS3Url, splitLocation } from '../../../archive/target/index.js'
import type { RecoveryRequest } from '../../../extras/recovery/recover/recover.js'
import type { BackupConfiguration } from '../../../member/configuration/index.js'

interface KeyFlags {
  readonly 'backup-key-file': string | undefined
  readonly 'backup-directory'?: unknown
}

/**
 * Whether the flag is for the named source alone. It is also the member's setting only if the member
 * has no other key, and is either configured by flags or restores from its own backup.
 * @param own is the member's backup without the flag
 */
export function isSourceKey(
  flags: KeyFlags,
  from: RecoveryRequest['from'],
  own: BackupConfiguration | undefined,
): boolean {
  if (typeof from !== 'object') return false
  if (own === undefined || own.keyFile !== undefined) return true
  return flags['backup-directory'] === undefined && !isOwnBackup(from, own)
}

export function isOwnBackup(from: RecoveryRequest['from'], own: BackupConfiguration): boolean {
  if (typeof from !== 'object') return true
  const source = 'url' in from ? from.url : splitLocation(from.file).folder
  return placeOf(source) === placeOf(own.directory)
}

function placeOf(location: string): string {
  if (!isS3Url(location)) return resolve(location)
  const { bucket, key } = parseS3Url(location)
  return `s3://${bucket}/${key}`
}
