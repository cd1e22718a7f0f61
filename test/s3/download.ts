import { GetObjectCommand, ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3'
import { onTestFinished } from 'vitest'

/** What someone sees who can read the bucket. */
export async function download(url: string): Promise<Map<string, Buffer>> {
  const client = new S3Client({ region: 'us-east-1', forcePathStyle: true })
  onTestFinished(() => client.destroy())
  const { host: Bucket, pathname } = new URL(url)
  const listing = await client.send(
    new ListObjectsV2Command({ Bucket, Prefix: `${pathname.slice(1)}/` }),
  )
  const objects = new Map<string, Buffer>()
  for (const { Key } of listing.Contents) {
    const { Body } = await client.send(new GetObjectCommand({ Bucket, Key }))
    objects.set(Key, Buffer.from(await Body.transformToByteArray()))
  }
  return objects
}
