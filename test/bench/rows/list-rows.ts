import { randomBytes } from 'node:crypto'
import { KvService } from '../../../src/wire/generated/services.js'
import { PutRequest, RangeRequest } from '../../../src/wire/index.js'
import { RawClient } from '../../support/raw-client.js'
import type { RunningServer } from '../bench-subjects.js'
import { timed } from '../cpu-time.js'
import type { Setup } from '../group.js'
import type { Step } from '../measurement.js'

const maxValues = 100_000
const valueBytes = 2048
const pageKeys = 500
const putsInFlight = 200
/** A prime above {@link maxValues}, so its multiples visit every key once. */
const stride = 7_368_787
/** Go clients grow their window. The default of 64 KiB would measure flow control instead. */
const channelOptions = { 'grpc-node.flow_control_window': 16 * 1024 * 1024 }
const occasions = ['after a restart', 'repeated', 'all changed since']
const prefix = '/registry/pods/'
const prefixEnd = Buffer.from('/registry/pods0')

/** Lists a prefix as the Kubernetes API server does, on a separate server with up to `keys` values. */
export function listStep(keys: number): Step<Setup> {
  const values = Math.min(keys, maxValues)
  const name = `list of ${values.toLocaleString('en-US')} x 2 KB in pages of ${pageKeys}`
  return {
    rows: occasions.map((when) => ({ name: `${name}, ${when}`, unit: 'ms' })),
    async measure({ subject, folder }) {
      const run = async <T>(work: (client: RawClient, server: RunningServer) => Promise<T>) => {
        const server = await subject.start(folder)
        const client = new RawClient(server.endpoint, channelOptions)
        try {
          return await work(client, server)
        } finally {
          client.close()
          await server.stop()
        }
      }
      await run((client) => load(client, values))
      return await run(async (client, { pid }) => {
        const cold = await timed([pid], () => list(client, values))
        const warm = await timed([pid], () => list(client, values))
        const request = RangeRequest.create({ key: prefixEnd })
        const { header } = await client.call(KvService.range, request)
        await load(client, values)
        return [cold, warm, await timed([pid], () => list(client, values, header?.revision))]
      })
    },
  }
}

/** Writes the keys out of order, so that neighbors are far apart on disk, as in a real cluster. */
async function load(client: RawClient, values: number): Promise<void> {
  const value = randomBytes(valueBytes)
  let next = 0
  const putRemaining = async () => {
    while (next < values) {
      const index = ((next++ * stride) % values).toString().padStart(6, '0')
      const key = Buffer.from(`${prefix}default/pod-${index}`)
      await client.call(KvService.put, PutRequest.create({ key, value }))
    }
  }
  await Promise.all(Array.from({ length: putsInFlight }, putRemaining))
}

/** Reads all pages at `pastRevision`, or else at that of the first. A put moves the store past that revision. */
async function list(client: RawClient, values: number, pastRevision = 0): Promise<void> {
  let key = Buffer.from(prefix)
  let revision = pastRevision
  let listed = 0
  for (;;) {
    const request = RangeRequest.create({ key, rangeEnd: prefixEnd, limit: pageKeys, revision })
    const { header, kvs, more } = await client.call(KvService.range, request)
    listed += kvs.length
    const last = kvs.at(-1)
    if (!more || last === undefined) break
    key = Buffer.concat([last.key, Buffer.of(0)])
    if (revision !== 0) continue
    revision = header?.revision ?? 0
    await client.call(KvService.put, PutRequest.create({ key: Buffer.from('/registry/leases/a') }))
  }
  if (listed !== values) throw new Error(`listed ${listed} of ${values} keys`)
}
