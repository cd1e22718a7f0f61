import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { testCredentials } from '../support/s3-variables.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'

export const bucket = 'backups'

export interface Seaweed extends AsyncDisposable {
  readonly endpoint: string
}

const command =
  process.env.METASTORE_TEST_WEED ?? join(import.meta.dirname, '../../.runtimes/seaweedfs/bin/weed')

export function seaweedObstacle(): string | undefined {
  return existsSync(command) ? undefined : 'SeaweedFS is missing: run ".ci/install-runtimes s3"'
}

/** Starts SeaweedFS on loopback, without telemetry, with one bucket and {@link testCredentials}. */
export async function startSeaweed(): Promise<Seaweed> {
  const obstacle = seaweedObstacle()
  if (obstacle !== undefined) throw new Error(obstacle)
  const folder = await temporaryFolder('seaweed')
  const { accessKeyId: accessKey, secretAccessKey: secretKey } = testCredentials
  const identity = { name: 'test', credentials: [{ accessKey, secretKey }], actions: ['Admin'] }
  writeFileSync(join(folder.path, 's3.json'), JSON.stringify({ identities: [identity] }))
  const listeners = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [
    `${part}.port`,
    `${part}.port.grpc`,
  ])
  const ports = await freePorts(listeners.length)
  const server = await StartedProcess.start({
    command,
    cwd: folder.path,
    args: [
      `-logdir=${folder.path}`,
      'server',
      '-ip=127.0.0.1',
      '-ip.bind=127.0.0.1',
      ...listeners.map((flag, at) => `-${flag}=${ports[at]}`),
      `-dir=${folder.path}`,
      '-master.telemetry=false',
      // Skips the leader election.
      '-master.peers=none',
      '-master.volumeSizeLimitMB=1024',
      '-volume.max=32',
      '-volume.minFreeSpace=0',
      '-filer.localSocket=filer.sock',
      '-s3',
      '-s3.config=s3.json',
      '-s3.localSocket=s3.sock',
      '-s3.port.iceberg=0',
    ],
    readyText: 'Start Seaweed S3 API Server',
    readyTimeoutMs: 60_000,
  })
  const endpoint = `http://127.0.0.1:${ports[0]}`
  const client = new S3Client({
    endpoint,
    region: 'us-east-1',
    credentials: testCredentials,
    defaultsMode: 'standard',
    forcePathStyle: true,
    maxAttempts: 10,
  })
  await client.send(new CreateBucketCommand({ Bucket: bucket }))
  // The first write allocates a volume. The second waits out the master's 15 s of warm-up, which
  // would otherwise stall a test.
  for (const Key of ['first', 'second']) {
    await client.send(new PutObjectCommand({ Bucket: bucket, Key, Body: Key }))
  }
  client.destroy()
  return {
    endpoint,
    async [Symbol.asyncDispose]() {
      await server.kill()
      await folder.remove()
    },
  }
}
