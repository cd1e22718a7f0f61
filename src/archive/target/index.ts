export { missingDirectoryError, type TargetFiles } from './directory-target.js'
export { decryptedView, isEncrypted, openDecrypted } from './encryption/decrypted-file.js'
export {
  type BackupKeys,
  generateBackupKey,
  keyFileReader,
  parseBackupKeys,
  readBackupKeys,
} from './encryption/keys.js'
export { encrypt } from './encryption/payload.js'
export { ObjectFile, openObject } from './object-file.js'
export {
  asArchive,
  isUnsupportedUrl,
  openRawTarget,
  openTarget,
  rejectUnsupportedUrl,
  splitLocation,
  type TargetEnvironment,
} from './open-target.js'
export { isS3Url, parseS3Url } from './s3-url.js'
export type { KeyUsage, ReadOptions, Target, TargetOptions } from './target.js'
export { damaged, isAccessFailure, isTargetUnavailable } from './target-errors.js'
export { wrapReads } from './wrap-reads.js'
