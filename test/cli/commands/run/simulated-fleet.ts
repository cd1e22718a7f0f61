// Whole instances and the real store, on a simulated clock.

import { createHash } from 'node:crypto'
import { asProgram } from '../../../../src/base/caller.js'
import { prefixRange } from '../../../../src/base/encoding/bytes.js'
import { stateOf } from '../../../../src/client/rollout/state/instance-report.js'
import { rolloutFolder } from '../../../../src/client/rollout/state/rollout-keys.js'
import { retried } from '../../../../src/client/rollout/state/rollout-machine.js'
import { encodeRecord } from '../../../../src/client/rollout/state/rollout-record.js'
import { withFleet } from '../../../sim/rollout/explore.js'
import type { Fleet } from '../../../sim/rollout/fleet.js'
import type { Feature } from '../../../sim/rollout/setup.js'
import { prefixes, reportPrefix } from '../../../sim/rollout/values.js'

const digest = createHash('sha256').update(JSON.stringify(prefixes)).digest('hex')
export const folder = rolloutFolder(reportPrefix, digest)

function toolsOf(fleet: Fleet, log: string[]) {
  const { clock, server, ledger, pods } = fleet
  const call = (name, request) => clock.complete(server.store[name](request, asProgram))
  const put = (key: string, value: string, lease?: bigint) =>
    call('put', { key: Buffer.from(key), value: Buffer.from(value), lease })
  const text = async (name: string) =>
    (await call('range', { key: Buffer.from(folder + name) })).kvs[0]?.value.toString()
  const record = async () => JSON.parse(await text('record'))
  return {
    fleet,
    log,
    call,
    put,
    text,
    record,
    verdict: async () => (await record()).candidate.verdict?.kind,
    /** The value of `a` with which each pod serves. */
    serving: () => pods.map((pod) => (pod.isServing ? pod.program.run.values.a : 'down')),
    starts: (value: string) => ledger.runs.filter(({ values }) => values.a === value).length,
    set: (value: string) => put(`${prefixes[0]}a`, value),
    /** Returns the fewest pods that served meanwhile. */
    async pass(seconds: number) {
      let fewest = pods.length
      for (let step = 0; step < seconds * 4; step++) {
        await clock.advance(250)
        fewest = Math.min(fewest, pods.filter((pod) => pod.isServing).length)
      }
      return fewest
    },
    async retry() {
      const { header } = await call('range', { key: Buffer.from('other') })
      await put(`${folder}record`, encodeRecord(retried(await record(), header.revision)))
    },
    /** What 0.8.0 calls the stored change. */
    async changeId() {
      const layers = []
      for (const prefix of prefixes) layers.push((await call('range', prefixRange(prefix))).kvs)
      return JSON.stringify(stateOf({ revision: 0, layers }).marks)
    },
  }
}

export type Tools = ReturnType<typeof toolsOf>

export function play(size: number, features: Feature[], work: (tools: Tools) => Promise<void>) {
  const log = []
  const note = (line: string) => log.push(line)
  return withFleet(1, { size, features }, (fleet) => work(toolsOf(fleet, log)), note)
}

export const all = (count: number, value: string) => Array(count).fill(value)
export const old = 'good-1'
