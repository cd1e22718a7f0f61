import { connect } from '../../../src/client.js'
import { RulesService } from '../../../src/wire/generated/services.js'
import { ChangeRuleRequest } from '../../../src/wire/index.js'
import { RawClient } from '../../support/raw-client.js'
import type { RunningServer } from '../bench-subjects.js'
import { withCpuTime } from '../cpu-time.js'
import { type Group, type Setup, standalone } from '../group.js'
import { h2load } from '../load/h2load.js'
import { putMessage } from '../load/messages.js'
import { type Measurement, medianOf, type RunTime, repeated, type Step } from '../measurement.js'
import { onServer } from './access-rows.js'

const prefix = 'settings/'
const json = JSON.stringify({ additionalProperties: { type: 'integer', minimum: 0 } })
const setSchema = { files: [{ name: 'schema.json', json }] }
const teams = 50

/** Alternates between two servers, so that machine noise affects both equally. */
const outsideStep: Step<Setup> = {
  rows: [
    { name: 'put without rules, 100 connections', unit: 'requests/s' },
    { name: `put outside ${2 * teams} prefixes with rules, 100 connections`, unit: 'requests/s' },
  ],
  measure: ({ subject }, time) =>
    onServer(subject, {}, (plain) =>
      onServer(subject, {}, async (ruled) => {
        const setQuota = { bytes: 50_000_000, writesPerSecond: 200 }
        for (let team = 0; team < teams; team++) {
          await setRule(ruled, `team${team}/settings/`, { setSchema })
          await setRule(ruled, `team${team}/data/`, { setQuota })
        }
        const without: Measurement[] = []
        const outside: Measurement[] = []
        const warm = { ...time, maxWarmUpSeconds: 0 }
        for (const turn of [time, warm, warm]) {
          without.push(await peakPuts(plain, turn))
          outside.push(await peakPuts(ruled, turn))
        }
        return [medianOf(without), medianOf(outside)]
      }),
    ),
}

const validatedSteps: readonly Step<Setup>[] = [100, 10_000].map((keys) => ({
  rows: ['without', 'with'].map((word) => ({
    name: `put ${word} a schema, ${keys.toLocaleString('en-US')} keys in the prefix`,
    unit: 'ms',
  })),
  measure: ({ subject }, time) =>
    onServer(subject, {}, async (server) => {
      await using client = connect(server.endpoint)
      for (let first = 0; first < keys; first += 100) {
        const names = Array.from({ length: 100 }, (_, index) => `${prefix}key${first + index}`)
        await Promise.all(names.map((name) => client.put(name, '0')))
      }
      let value = 0
      const put = () => client.put(`${prefix}key0`, `${++value}`)
      const measure = () => withCpuTime([server.pid], () => repeated(put, time))
      const without = await measure()
      await setRule(server, prefix, { setSchema })
      return [without, await measure()]
    }),
}))

export const ruleGroup: Group = {
  ...standalone([outsideStep, ...validatedSteps]),
  obstacle: ({ name }) => (name.startsWith('etcd') ? 'etcd has no prefix rules' : undefined),
}

async function setRule({ endpoint }: RunningServer, at: string, change: object): Promise<void> {
  const client = new RawClient(endpoint)
  try {
    const request = ChangeRuleRequest.create({ prefix: Buffer.from(at), ...change })
    await client.call(RulesService.change, request)
  } finally {
    client.close()
  }
}

function peakPuts({ port, pid }: RunningServer, time: RunTime): Promise<Measurement> {
  const put = { path: '/etcdserverpb.KV/Put', message: putMessage(0) }
  return h2load({ port, pids: [pid], ...put, connections: 100, streams: 1, ...time })
}
