import type { PutObjectCommandInput } from '@aws-sdk/client-s3'
import { excerpt } from '../../base/encoding/quoting.js'
import { configurationError } from '../../base/errors/errors.js'

/** Belongs in the request that starts an object. S3 rejects it in a part or a read. */
export type S3Encryption = Pick<PutObjectCommandInput, 'ServerSideEncryption' | 'SSEKMSKeyId'>

const algorithms = ['AES256', 'aws:kms', 'aws:kms:dsse'] as const

/** Reads the server-side encryption to request. A KMS key alone implies `aws:kms`. */
export function readEncryption(env: NodeJS.ProcessEnv): S3Encryption {
  const key = env.AWS_SSE_KMS_KEY_ID || undefined
  const name = env.AWS_SERVER_SIDE_ENCRYPTION || (key && 'aws:kms')
  if (name === undefined) return {}
  const algorithm = algorithms.find((each) => each === name)
  if (algorithm === undefined) {
    throw configurationError(
      `AWS_SERVER_SIDE_ENCRYPTION must be one of ${algorithms.join(', ')}, not ${excerpt(name)}`,
    )
  }
  if (key !== undefined && algorithm === 'AES256') {
    throw configurationError(
      'AWS_SSE_KMS_KEY_ID cannot be used with AWS_SERVER_SIDE_ENCRYPTION=AES256; unset one of them',
    )
  }
  if (key !== undefined && !/^[!-~]{1,2048}$/.test(key)) {
    throw configurationError('AWS_SSE_KMS_KEY_ID must be the ID, ARN or alias of a KMS key')
  }
  return { ServerSideEncryption: algorithm, SSEKMSKeyId: key }
}
