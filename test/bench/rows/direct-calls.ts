// Requests that the benchmark sends itself, without the load generator.
import { randomBytes } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { readSnapshot } from '../../../src/client/index.js'
import { PutRequest } from '../../../src/wire/index.js'
import { RawClient } from '../../support/raw-client.js'
import { distinctKey } from '../load/messages.js'

export const longestJobMs = 3_600_000

interface Server {
  readonly endpoint: string
}

const maxValueBytes = 2 ** 20
let noise: Buffer | undefined

/** Returns a put of the key at `index`, with a value that does not compress. */
export function randomPut(index: number, bytes: number): PutRequest {
  noise ??= randomBytes(2 * maxValueBytes)
  const at = (index * 7919) % maxValueBytes
  return PutRequest.create({ key: distinctKey(index), value: noise.subarray(at, at + bytes) })
}

/** Calls `send` for each index below `count`, with `inFlight` calls at a time. */
export async function sendAll(
  count: number,
  inFlight: number,
  send: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0
  const sendInTurn = async () => {
    while (next < count) await send(next++)
  }
  await Promise.all(Array.from({ length: inFlight }, sendInTurn))
}

export async function saveSnapshot({ endpoint }: Server, path: string): Promise<void> {
  async function* blobs() {
    const signal = AbortSignal.timeout(longestJobMs)
    for await (const { blob } of readSnapshot([endpoint], {}, signal)) yield blob
  }
  await pipeline(blobs(), createWriteStream(path, { highWaterMark: 2 ** 20, flush: true }))
}

export async function withClient<Result>(
  { endpoint }: Server,
  use: (client: RawClient) => Promise<Result>,
): Promise<Result> {
  const client = new RawClient(endpoint)
  try {
    return await use(client)
  } finally {
    client.close()
  }
}
