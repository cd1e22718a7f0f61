import { KvService } from '../../../src/wire/generated/services.js'
import type { Group } from '../group.js'
import { checkStatuses, scrapeOverTls } from '../load/grpc-statuses.js'
import { type H2loadOptions, h2loadJsonOnce, h2loadOnce } from '../load/h2load.js'
import { jsonMessage, putMessage, rangeMessage } from '../load/messages.js'
import type { Measurement, Step } from '../measurement.js'
import { steadyRate } from '../steady-rate.js'
import { type EmptyServer, openEmptyServer } from './empty-server.js'

interface Call extends Pick<H2loadOptions, 'path' | 'message'> {
  readonly name: string
  readonly send: (options: H2loadOptions) => Promise<Measurement>
}

/** A cold server under load may not finish 100 handshakes within one warm-up slice. */
const primingPuts = 30_000
const put: Call = {
  name: 'put',
  path: KvService.put.path,
  message: putMessage(0),
  send: h2loadOnce,
}
const get: Call = {
  name: 'get',
  path: KvService.range.path,
  message: rangeMessage(false),
  send: h2loadOnce,
}
const json: Call = {
  name: 'JSON get',
  path: '/v3/kv/range',
  message: jsonMessage('range'),
  send: h2loadJsonOnce,
}

/** One member with TLS. The busier rows come first, because they warm it up faster. */
export const ioThreadGroup: Group<EmptyServer> = {
  lifetime: 'group',
  open: (setup) => openEmptyServer(setup, { tls: true, puts: primingPuts }),
  steps: [stepOf(put, 100), stepOf(get, 100), stepOf(put, 1), stepOf(get, 1), stepOf(json, 100)],
}

function stepOf(call: Call, connections: number): Step<EmptyServer> {
  const name = `${call.name}, ${connections} TLS connection${connections === 1 ? '' : 's'}`
  return {
    rows: [
      { name, unit: 'requests/s' },
      { name: `${name}, p50 latency`, unit: 'µs' },
      { name: `${name}, main thread's CPU time per request`, unit: 'µs' },
    ],
    async measure({ subject, port, pids }, time) {
      const load = { ...call, port, pids, connections, streams: 1, tls: true }
      // Even a warm-up slice needs time for its handshakes, which a busy server paces.
      const leadIn = connections > 1 && { warmUpSeconds: time.warmUpSeconds }
      const rate = await steadyRate(time, async (slice) => {
        const before = await scrapeOverTls(port)
        const measured = await call.send({ ...load, ...slice, ...leadIn })
        const sent = { completed: measured.operations ?? 0, inFlight: connections }
        checkStatuses(before, await scrapeOverTls(port), sent)
        return measured
      })
      return [
        rate,
        { figure: (rate.latency?.p50Ms ?? Number.NaN) * 1000 },
        subject.program === undefined
          ? { omitted: 'Go spreads its work over all threads' }
          : { figure: (rate.mainThreadMs ?? Number.NaN) * 1000 },
      ]
    },
  }
}
