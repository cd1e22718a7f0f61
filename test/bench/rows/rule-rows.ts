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
const schema = { additionalProperties: { type: 'integer', minimum: 0 } }
const setSchema = { files: [{ name: 'schema.json', json: JSON.stringify(schema) }] }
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
  rows: ['put without', 'put with', 'add and delete a key with'].map((job) => ({
    name: `${job} a schema, ${keys.toLocaleString('en-US')} keys in the prefix`,
    unit: 'ms',
  })),
  measure: ({ subject }, time) =>
    onServer(subject, {}, async (server) => {
      await using client = connect(server.endpoint)
      await fill(client, prefix, keys)
      let value = 0
      const put = () => client.put(`${prefix}key0`, `${++value}`)
      const addAndDelete = async () => {
        await client.put(`${prefix}new${++value}`, '0')
        await client.delete(`${prefix}new${value}`)
      }
      const measure = (work: () => Promise<unknown>) =>
        withCpuTime([server.pid], () => repeated(work, time))
      const without = await measure(put)
      await setRule(server, prefix, { setSchema })
      return [without, await measure(put), await measure(addAndDelete)]
    }),
}))

const busyCounts = [1, 3]
const busyStep: Step<Setup> = {
  rows: busyCounts.map((count) => ({
    name: `10 puts under each schema at once, ${count} of 5,000 keys`,
    unit: 'ms',
  })),
  measure: ({ subject }, time) =>
    onServer(subject, {}, async (server) => {
      await using client = connect(server.endpoint)
      const prefixes = await addSchemas(server, client, Math.max(...busyCounts), 5000)
      let value = 0
      const putTen = async (at: string) => {
        for (let done = 0; done < 10; done++) await client.put(`${at}key0`, `${++value}`)
      }
      const results: Measurement[] = []
      for (const count of busyCounts) {
        const work = () => Promise.all(prefixes.slice(0, count).map(putTen))
        results.push(await withCpuTime([server.pid], () => repeated(work, time)))
      }
      return results
    }),
}

const schemaCounts = [30, 100]
const manyStep: Step<Setup> = {
  rows: schemaCounts.map((count) => ({ name: `put across ${count} schemas`, unit: 'ms' })),
  measure: ({ subject }, time) =>
    onServer(subject, {}, async (server) => {
      await using client = connect(server.endpoint)
      const prefixes = await addSchemas(server, client, Math.max(...schemaCounts), 10)
      const results: Measurement[] = []
      for (const count of schemaCounts) {
        let value = 0
        const put = () => client.put(`${prefixes[++value % count]}key0`, `${value}`)
        results.push(await withCpuTime([server.pid], () => repeated(put, time)))
      }
      return results
    }),
}

export const ruleGroup: Group = {
  ...standalone([outsideStep, ...validatedSteps, busyStep, manyStep]),
  obstacle: ({ name }) => (name.startsWith('etcd') ? 'etcd has no prefix rules' : undefined),
}

type Client = ReturnType<typeof connect>

async function fill(client: Client, at: string, keys: number): Promise<void> {
  for (let first = 0; first < keys; first += 100) {
    const length = Math.min(100, keys - first)
    await Promise.all(Array.from({ length }, (_, n) => client.put(`${at}key${first + n}`, '0')))
  }
}

/** Returns their prefixes. The schemas differ, since equal ones are compiled only once. */
async function addSchemas(server: RunningServer, client: Client, count: number, keys: number) {
  const prefixes = Array.from({ length: count }, (_, team) => `team${team}/`)
  for (const at of prefixes) {
    await fill(client, at, keys)
    const files = [{ name: 'schema.json', json: JSON.stringify({ ...schema, title: at }) }]
    await setRule(server, at, { setSchema: { files } })
  }
  return prefixes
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
