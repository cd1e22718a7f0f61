import { execFile, spawnSync } from 'node:child_process'
import { promisify } from 'node:util'
import { KvService } from '../../../src/wire/generated/services.js'
import { PutRequest, RangeRequest, TxnRequest } from '../../../src/wire/index.js'
import type { RawClient } from '../../support/raw-client.js'
import type { Group } from '../group.js'
import { putMessage, rangeMessage, txnMessage } from '../load/messages.js'
import type { Step } from '../measurement.js'
import { ThreeMembers } from './three-members.js'

const events = [
  { event: 'raw_syscalls:sys_enter', name: 'system calls' },
  { event: 'context-switches', name: 'context switches' },
]
const perfStat = ['stat', '-x,', ...events.flatMap(({ event }) => ['-e', event])]
/** Long enough that requests do not share work. */
const periodMs = 20

type Send = (client: RawClient) => Promise<unknown>

const put: Send = (client) => client.call(KvService.put, PutRequest.decode(putMessage(0)))
const get: Send = (client) => client.call(KvService.range, RangeRequest.decode(rangeMessage(false)))
const txn: Send = (client) => client.call(KvService.txn, TxnRequest.decode(txnMessage()))

/** Counts what one unbatched request costs all three members together. */
export const requestCostGroup: Group<ThreeMembers> = {
  lifetime: 'group',
  open: ThreeMembers.start,
  steps: [
    stepOf('put', 'leader', put),
    stepOf('get', 'leader', get),
    stepOf('get', 'follower', get),
    stepOf('txn', 'follower', txn),
  ],
  obstacle: () =>
    spawnSync('perf', [...perfStat, 'true']).status === 0
      ? undefined
      : 'needs perf, with permission to read tracepoints',
}

function stepOf(request: string, place: 'leader' | 'follower', send: Send): Step<ThreeMembers> {
  return {
    rows: events.map(({ name }) => ({
      name: `unbatched ${request} at the ${place}, ${name}`,
      unit: 'per request',
    })),
    async measure(members, { measureSeconds }) {
      const client = members.clientOf(await members[place]())
      const idle = await count(members.pids, measureSeconds)
      const responses: Promise<unknown>[] = []
      const timer = setInterval(() => responses.push(send(client).catch(String)), periodMs)
      const fromMs = performance.now()
      const loaded = await count(members.pids, measureSeconds).finally(() => clearInterval(timer))
      const requests = (responses.length * measureSeconds * 1000) / (performance.now() - fromMs)
      const failure = (await Promise.all(responses)).find((each) => typeof each === 'string')
      if (failure !== undefined) throw new Error(failure)
      return loaded.map((total, at) => ({ figure: (total - (idle[at] as number)) / requests }))
    },
  }
}

/** Returns the totals of the {@link events} in all threads of `pids` over the next `seconds`. */
async function count(pids: readonly number[], seconds: number): Promise<number[]> {
  const args = [...perfStat, '-p', pids.join(), '--', 'sleep', `${seconds}`]
  const lines = (await promisify(execFile)('perf', args)).stderr.split('\n')
  return events.map(({ event }) =>
    Number.parseInt(lines.find((line) => line.includes(`,${event}`)) ?? '', 10),
  )
}
