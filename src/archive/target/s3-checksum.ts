// The signature covers the body too, but buckets with Object Lock require a checksum. Every store
// accepts MD5, which FIPS mode forbids.

import crypto from 'node:crypto'
import type { UploadPartCommandInput } from '@aws-sdk/client-s3'

type Checksum = Pick<UploadPartCommandInput, 'ContentMD5' | 'ChecksumAlgorithm' | 'ChecksumSHA256'>

/** Undefined for MD5. A multipart upload must declare any other at its start, and list each part's checksum at its end. */
export function checksumAlgorithm(): 'SHA256' | undefined {
  return crypto.getFips() ? 'SHA256' : undefined
}

/** The fields that go with the body of an object or a part. */
export function checksumOf(body: Uint8Array): Checksum {
  const ChecksumAlgorithm = checksumAlgorithm()
  const digest = crypto
    .createHash(ChecksumAlgorithm ?? 'md5')
    .update(body)
    .digest('base64')
  return ChecksumAlgorithm ? { ChecksumAlgorithm, ChecksumSHA256: digest } : { ContentMD5: digest }
}
