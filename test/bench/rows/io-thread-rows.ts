import { KvService } from '../../../src/wire/generated/services.js'
import type { Group } from '../group.js'
import { checkStatuses, scrapeOverTls } from '../load/grpc-statuses.js'
import { h2loadOnce } from '../load/h2load.js'
import { putMessage, rangeMessage } from '../load/messages.js'
import type { Step } from '../measurement.js'
import { steadyRate } from '../steady-rate.js'
import { type EmptyServer, openEmptyServer } from './empty-server.js'

/** A cold server under load may not finish 100 handshakes within one warm-up slice. */
const primingPuts = 30_000
const put = { name: 'put', path: KvService.put.path, message: putMessage(0) }
const get = { name: 'get', path: KvService.range.path, message: rangeMessage(false) }

/** One member with TLS. The busier rows come first, because they warm it up faster. */
export const ioThreadGroup: Group<EmptyServer> = {
  lifetime: 'group',
  open: (setup) => openEmptyServer(setup, { tls: true, puts: primingPuts }),
  steps: [100, 1].flatMap((connections) => [put, get].map((call) => stepOf(call, connections))),
}

function stepOf(call: typeof put | typeof get, connections: number): Step<EmptyServer> {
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
        const measured = await h2loadOnce({ ...load, ...slice, ...leadIn })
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
