import { basename, dirname } from 'node:path'
import { memberFileSystem } from '../../base/disk/inherit-owner.js'
import { configurationError } from '../../base/errors/errors.js'
import { type Random, systemRandom } from '../../base/random.js'
import type { Clock } from '../../base/time/clock.js'
import { DirectoryTarget, type TargetFiles } from './directory-target.js'
import { EncryptedTarget } from './encryption/encrypted-target.js'
import { keyFileReader } from './encryption/keys.js'
import { plainTarget } from './encryption/plain-target.js'
import { isS3Url, parseS3Url } from './s3-url.js'
import type { Target } from './target.js'

/** What a target uses. Defaults to the real system. */
export interface TargetEnvironment {
  readonly files?: TargetFiles
  readonly random?: Random
  readonly clock?: Clock
  /** The age identity file of an encrypted archive. Changes to it take effect while it is in use. */
  readonly keyFile?: string | undefined
  /**
   * Whether a write fails instead of creating the directory. A member sets this, because a directory
   * under a bare mount point would pass for its backup once it has lost its data.
   */
  readonly mustExist?: boolean
}

/**
 * Opens the archive in a directory or `s3://bucket/prefix`, without accessing it. Rejects with
 * `configuration-invalid` if the URL is malformed or S3 support is not installed. The caller closes
 * the target.
 */
export async function openTarget(
  location: string,
  environment: TargetEnvironment = {},
): Promise<Target> {
  return asArchive(await openRawTarget(location, environment), environment)
}

/** Enforces that an archive is encrypted as a whole, or not at all. */
export function asArchive(
  raw: Target,
  { files = memberFileSystem, keyFile, clock }: TargetEnvironment,
): Target {
  const archive = keyFile
    ? new EncryptedTarget(raw, keyFileReader(files, keyFile, clock))
    : plainTarget(raw)
  return Object.assign(archive, { raw })
}

/** Like {@link openTarget}, for single objects as they are stored, whether or not they are encrypted. */
export async function openRawTarget(
  location: string,
  {
    files = memberFileSystem,
    random = systemRandom,
    mustExist = false,
  }: Omit<TargetEnvironment, 'keyFile'> = {},
): Promise<Target> {
  rejectUnsupportedUrl(location)
  if (!isS3Url(location)) return new DirectoryTarget(location, files, random, { mustExist })
  const parsed = parseS3Url(location)
  const { S3Target } = await import('./s3-target.js')
  return S3Target.open(parsed)
}

/**
 * `gs://bucket` and `s3:/bucket` are valid relative paths, but a backup there would be lost with the
 * member's disk. The error does not quote the URL, which may contain credentials.
 */
export function rejectUnsupportedUrl(location: string): void {
  if (!isUnsupportedUrl(location)) return
  throw configurationError('unsupported URL: expected a directory or s3://BUCKET/PREFIX')
}

export function isUnsupportedUrl(location: string): boolean {
  // A single letter is a Windows drive.
  return !isS3Url(location) && /^[a-z][a-z\d+.-]+:\//i.test(location)
}

/** Splits the path or URL of one object into the location of its target and its name. */
export function splitLocation(location: string): { folder: string; name: string } {
  if (!isS3Url(location)) return { folder: dirname(location), name: basename(location) }
  const { bucket, key } = parseS3Url(location)
  if (key === '' || location.endsWith('/')) {
    throw configurationError(`${location} names no object; expected s3://BUCKET/PREFIX/NAME`)
  }
  const slash = key.lastIndexOf('/')
  return { folder: `s3://${bucket}/${key.slice(0, slash + 1)}`, name: key.slice(slash + 1) }
}
