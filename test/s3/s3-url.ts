import { randomUUID } from 'node:crypto'
import { bucket } from './seaweed.js'

/** Returns the URL of an empty prefix on the shared server. */
export function newS3Url(): string {
  if (!process.env.AWS_ENDPOINT_URL?.startsWith('http://127.0.0.1:')) {
    throw new Error('run this test with "npm run test:project s3"')
  }
  return `s3://${bucket}/${randomUUID()}`
}
