import { Etcd3 } from 'etcd3'
import { connect } from '../../../src/client.js'
import { timed } from '../cpu-time.js'
import type { Group } from '../group.js'
import { Latencies } from '../load/latencies.js'
import { durationMs, type Measurement, median, type RunTime, type Step } from '../measurement.js'
import { warmUp } from '../steady-rate.js'
import { type EmptyServer, openEmptyServer } from './empty-server.js'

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
const steps: readonly Step<EmptyServer>[] = (['get', 'put'] as const).flatMap((call) =>
  [1, 100].map((inFlight) => ({
    rows: Object.keys(clients).map((name) => ({
      name: `Node clients, ${call}, ${inFlight} in flight, ${name}`,
      unit: 'requests/s',
    })),
    async measure({ port, pids }: EmptyServer, time: RunTime) {
      const opened = Object.values(clients).map((open) => open(`127.0.0.1:${port}`))
      try {
        for (const client of opened) await client.put()
        const requests = opened.map((client) => client[call])
        const ratesFor = (seconds: number) => ratesOf(requests, inFlight, seconds, pids)
        const warmth = await warmUp(time, async ({ measureSeconds }) => {
          const rates = await ratesFor(measureSeconds / requests.length)
          return { figure: median(rates.map(({ figure }) => figure)) }
        })
        await ratesFor(time.warmUpSeconds)
        return (await ratesFor(time.measureSeconds)).map((rate) => ({ ...rate, ...warmth }))
      } finally {
        for (const client of opened) await client.close()
      }
    },
  })),
)

export const clientGroup: Group<EmptyServer> = { lifetime: 'group', open: openEmptyServer, steps }

/** The clients take short turns, because they share grpc-js and the first would warm it up for the second. */
const turnMs = 100

async function ratesOf(
  requests: readonly (() => Promise<unknown>)[],
  inFlight: number,
  seconds: number,
  pids: readonly number[],
): Promise<Measurement[]> {
  const runs = requests.map((request) => ({
    request,
    latencies: new Latencies(),
    elapsedMs: 0,
    cpuMs: 0,
  }))
  do {
    for (const run of runs) {
      const endMs = performance.now() + turnMs
      const repeat = async (): Promise<void> => {
        do run.latencies.record(await durationMs(run.request))
        while (performance.now() < endMs)
      }
      const turn = await timed(pids, () => Promise.all(Array.from({ length: inFlight }, repeat)))
      run.elapsedMs += turn.figure
      run.cpuMs += turn.cpuMs ?? 0
    }
  } while (runs.some(({ elapsedMs }) => elapsedMs < seconds * 1000))
  return runs.map(({ latencies, elapsedMs, cpuMs }) => ({
    figure: (latencies.count * 1000) / elapsedMs,
    latency: latencies.summary(),
    cpuMs: cpuMs / latencies.count,
  }))
}
