import { Etcd3 } from 'etcd3'
import { connect } from '../../../src/client.js'
import { Latencies } from '../load/latencies.js'
import { durationMs, type Measurement, type RunTime, type Step } from '../measurement.js'
import type { EmptyServer } from './call-rows.js'

interface KeyClient {
  get(): Promise<unknown>
  put(): Promise<unknown>
  close(): unknown
}

const key = 'client'
const value = 'v'.repeat(256)

const clients: Readonly<Record<string, (endpoint: string) => KeyClient>> = {
  'metastore client': (endpoint) => {
    const client = connect(endpoint)
    return {
      get: () => client.get(key),
      put: () => client.put(key, value),
      close: () => client.close(),
    }
  },
  etcd3: (endpoint) => {
    const client = new Etcd3({ hosts: endpoint })
    return {
      get: () => client.get(key).string(),
      put: () => client.put(key).value(value).exec(),
      close: () => client.close(),
    }
  },
}

/** Each step runs both Node clients in turn against one server, from this process. */
export const clientSteps: readonly Step<EmptyServer>[] = (['get', 'put'] as const).flatMap((call) =>
  [1, 100].map((inFlight) => ({
    rows: Object.keys(clients).map((name) => ({
      name: `Node clients, ${call}, ${inFlight} in flight, ${name}`,
      unit: 'requests/s',
    })),
    async measure({ port }: EmptyServer, time: RunTime) {
      const results: Measurement[] = []
      for (const open of Object.values(clients)) {
        const client = open(`127.0.0.1:${port}`)
        try {
          await client.put()
          await rateOf(client[call], inFlight, time.warmUpSeconds)
          results.push(await rateOf(client[call], inFlight, time.measureSeconds))
        } finally {
          await client.close()
        }
      }
      return results
    },
  })),
)

async function rateOf(
  request: () => Promise<unknown>,
  inFlight: number,
  seconds: number,
): Promise<Measurement> {
  const latencies = new Latencies()
  const endMs = performance.now() + seconds * 1000
  const repeat = async (): Promise<void> => {
    do latencies.record(await durationMs(request))
    while (performance.now() < endMs)
  }
  const elapsedMs = await durationMs(() => Promise.all(Array.from({ length: inFlight }, repeat)))
  return { figure: (latencies.count * 1000) / elapsedMs, latency: latencies.summary() }
}
