import { EventEmitter, once } from 'node:events'
import { connect } from 'node:http2'
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../../src/wire/index.js'
import { cpuCostMs } from '../cpu-time.js'
import { pathOf } from '../load/calls.js'
import { fillOf } from '../load/jobs.js'
import { MessageReader } from '../load/message-reader.js'
import type { Step } from '../measurement.js'
import type { DataSet } from './data-set.js'
import { sendAll } from './direct-calls.js'

/** V8 optimizes the code during the first rounds. */
const rounds = { first: 3, later: 20 }

/** Renews all leases at once on one stream, as a client does that holds many. */
export function renewalStep(leases: number): Step<DataSet> {
  const name = `${leases.toLocaleString('en-US')} leases on one stream, CPU time per renewal`
  return {
    rows: [
      { name: `${name}, first ${rounds.first} rounds`, unit: 'µs' },
      { name: `${name}, later`, unit: 'µs' },
    ],
    async measure({ generator, endpoint, port, pids }) {
      await generator.measure(port, fillOf({ kind: 'lease grants' }, leases))
      using stream = openRenewals(endpoint, leases)
      const costOf = async (count: number) => {
        const cpuMs = await cpuCostMs(pids, () => sendAll(count, 1, stream.renewAll))
        return { figure: (cpuMs * 1000) / count / leases }
      }
      return [await costOf(rounds.first), await costOf(rounds.later)]
    },
  }
}

function openRenewals(endpoint: string, leases: number) {
  const requests = Buffer.concat(
    Array.from({ length: leases }, (_unused, index) => framedRenewal(index + 1)),
  )
  const events = new EventEmitter()
  const fail = (error: Error) => events.emit('error', error)
  let renewed = 0
  const responses = new MessageReader((bytes) => {
    if (LeaseKeepAliveResponse.decode(bytes).ttl <= 0) fail(new Error('a lease has expired'))
    else if (++renewed % leases === 0) events.emit('round')
  })
  const session = connect(`http://${endpoint}`).on('error', fail)
  const stream = session.request({
    ':method': 'POST',
    ':path': pathOf({ kind: 'renewals' }),
    'content-type': 'application/grpc',
    te: 'trailers',
  })
  stream.on('error', fail).on('data', (bytes: Buffer) => responses.take(bytes))
  stream.on('trailers', (trailers) =>
    fail(new Error(`renewals failed: ${trailers['grpc-message']}`)),
  )
  return {
    renewAll() {
      stream.write(requests)
      return once(events, 'round')
    },
    [Symbol.dispose]: () => session.destroy(),
  }
}

function framedRenewal(id: number): Buffer {
  const message = LeaseKeepAliveRequest.encode(LeaseKeepAliveRequest.create({ id: BigInt(id) }))
  return Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message])
}
