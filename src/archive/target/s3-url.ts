import { configurationError } from '../../base/errors/errors.js'

export interface S3Location {
  readonly bucket: string
  /** An object's key or a prefix, without slashes at either end. May be empty. */
  readonly key: string
}

/** Whether a location is an S3 URL rather than a path. */
export function isS3Url(location: string): boolean {
  return /^s3:\/\//i.test(location)
}

/**
 * Parses `s3://bucket/key`. As in the AWS CLI, the key is literal: `%20` is not a space. Errors do
 * not quote the URL, which may contain credentials.
 */
export function parseS3Url(url: string): S3Location {
  const [bucket = '', ...folders] = url.slice('s3://'.length).split('/')
  const key = folders.filter((folder) => folder !== '').join('/')
  const invalid = (reason: string) => configurationError(`invalid S3 URL: ${reason}`)
  if (bucket.includes('@') || (bucket.includes(':') && key.includes('@'))) {
    throw invalid(
      'it must not contain credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    )
  }
  if (url.includes('?')) {
    throw invalid(
      'it takes no "?" parameters; use variables such as AWS_REGION and AWS_ENDPOINT_URL',
    )
  }
  if (!/^[a-z\d][\w.-]{0,254}$/i.test(bucket)) {
    throw invalid("expected s3://BUCKET/PREFIX; a server's address belongs in AWS_ENDPOINT_URL")
  }
  if (folders.some((folder) => folder === '.' || folder === '..') || /\p{Cc}/u.test(key)) {
    throw invalid('the prefix must not contain ".", ".." or control characters')
  }
  return { bucket, key }
}
