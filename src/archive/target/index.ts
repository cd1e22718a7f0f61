export type { TargetFiles } from './directory-target.js'
export { ObjectFile, openObject } from './object-file.js'
export {
  isUnsupportedUrl,
  openTarget,
  rejectUnsupportedUrl,
  splitLocation,
  type TargetEnvironment,
} from './open-target.js'
export { isS3Url, parseS3Url } from './s3-url.js'
export type { ReadOptions, Target, TargetOptions } from './target.js'
