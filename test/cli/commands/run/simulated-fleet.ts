// Whole instances and the real store, on a simulated clock.

import { createHash } from 'node:crypto'
import { asProgram } from '../../../../src/base/caller.js'
import { rolloutFolder } from '../../../../src/settings/fleet/rollout-keys.js'
import { withFleet } from '../../../sim/rollout/explore.js'
import type { Fleet } from '../../../sim/rollout/fleet.js'
import { Operator } from '../../../sim/rollout/operator.js'
import type { Feature } from '../../../sim/rollout/setup.js'
import { steps } from '../../../sim/rollout/steps.js'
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
    /** The cause if the trial is halted, and otherwise its stage. */
    async stage() {
      const stage = (await record()).trial?.stage
      return stage?.cause ?? stage?.name
    },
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
    /** Takes steps of the explorer. */
    async perform(list: string) {
      for (const [name, ...operands] of list.split(', ').map((step) => step.split(' ')))
        await steps[name].run({ fleet, operator: new Operator(fleet) }, ...operands)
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
