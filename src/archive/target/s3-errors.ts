// Servers echo access keys and tokens in their messages, and the SDK's errors hold whole requests.
// Only codes are therefore taken from an error, which never becomes a `cause`.

import type { ErrorCode } from '../../base/errors/error-catalogue.js'

export interface S3Failure {
  readonly code: ErrorCode
  readonly reason: string
}

interface SdkError {
  readonly name?: string
  readonly code?: string
  readonly syscall?: string
  readonly $metadata?: { readonly httpStatusCode?: number }
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> }
}

/** A failure that the SDK does not notice. Its message is our own, and safe to print. */
export class TransferError extends Error {}

const wrongRegion = ['backup-failed', "set AWS_REGION to the bucket's region"] as const
const badToken = ['backup-denied', 'the token is invalid or has expired'] as const

/** By S3's or STS's error code. */
const known = new Map<string, readonly [ErrorCode, string]>([
  ['NoSuchKey', ['backup-not-found', 'no such object']],
  ['NoSuchBucket', ['backup-failed', 'the bucket does not exist']],
  ['InvalidAccessKeyId', ['backup-denied', 'the access key is unknown']],
  ['SignatureDoesNotMatch', ['backup-denied', 'the secret access key is wrong']],
  ['RequestTimeTooSkewed', ['backup-denied', "this machine's clock is wrong"]],
  ['RequestTimeout', ['backup-unreachable', 'the upload stalled']],
  ['ExpiredToken', badToken],
  ['ExpiredTokenException', badToken],
  ['InvalidToken', badToken],
  ['InvalidIdentityTokenException', badToken],
  ['AuthorizationHeaderMalformed', wrongRegion],
  ['PermanentRedirect', wrongRegion],
  ['KMS.NotFoundException', ['backup-failed', 'the KMS key does not exist']],
  ['KMS.DisabledException', ['backup-failed', 'the KMS key is disabled']],
  [
    'CredentialsProviderError',
    [
      'backup-denied',
      'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or check AWS_PROFILE',
    ],
  ],
])

export function statusOf(error: unknown): number | undefined {
  return (error as SdkError | undefined)?.$metadata?.httpStatusCode
}

/** The region that a response names, if it rejects the request for going to another. */
export function bucketRegionOf(error: unknown): string | undefined {
  const { name = '', $response } = (error ?? {}) as SdkError
  const isRedirect =
    [301, 307].includes(statusOf(error) ?? 0) ||
    ['AuthorizationHeaderMalformed', 'IllegalLocationConstraintException'].includes(name)
  return isRedirect ? $response?.headers?.['x-amz-bucket-region'] : undefined
}

/** Whether a policy rejected the request, as opposed to its credentials being invalid. */
export function isAccessDenied(error: unknown): boolean {
  return (error as SdkError | undefined)?.name === 'AccessDenied'
}

/** Classifies an error of the SDK or of a response's body. */
export function describeS3Failure(error: unknown): S3Failure {
  if (error instanceof TransferError) return { code: 'backup-failed', reason: error.message }
  const { name = '', code = '', syscall } = (error ?? {}) as SdkError
  const status = statusOf(error)
  const isCode = /^(?:[A-Z]{1,4}[a-z]{1,20}){1,8}$/.test(name) && !/^(?:Unknown|Error$)/.test(name)
  const details = [status && `HTTP ${status}`, isCode && name].filter(Boolean).join(' ')
  const failure = (kind: ErrorCode, reason: string, detail = details): S3Failure => ({
    code: kind,
    reason: detail === '' ? reason : `${reason} (${detail})`,
  })
  const match = known.get(name)
  if (match !== undefined) return failure(...match)
  if (status === 401 || status === 403) return failure('backup-denied', 'access denied')
  if (status === 507) return failure('backup-failed', 'the server is out of space')
  if (
    status !== undefined &&
    status !== 501 &&
    (status >= 500 || status === 429 || status === 408)
  ) {
    return failure('backup-unreachable', 'the server is unavailable')
  }
  if (status !== undefined && status >= 300)
    return failure('backup-failed', 'the request was rejected')
  if (/^[A-Z][A-Z_]{2,50}$/.test(code)) {
    if (syscall === 'open' || code === 'EISDIR')
      return failure('backup-denied', 'cannot read the token file', code)
    if (/CERT|SIGNATURE/.test(code)) {
      const reason =
        "the server's certificate is not trusted; a private CA belongs in NODE_EXTRA_CA_CERTS"
      return failure('backup-unreachable', reason, code)
    }
    return failure('backup-unreachable', 'the connection failed', code)
  }
  if (name === 'TimeoutError')
    return failure('backup-unreachable', 'the server stopped responding', '')
  return failure(
    'backup-failed',
    status === undefined ? 'the request failed' : 'the response is not valid',
  )
}
