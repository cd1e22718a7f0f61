import * as v from 'valibot'
import type { Client } from '../../../src/client.js'
import { withCpuTime } from '../cpu-time.js'
import type { Group } from '../group.js'
import { type RunTime, repeated, type Step } from '../measurement.js'
import { type EmptyServer, openEmptyServer } from './empty-server.js'
import { instancesSteps } from './instances-rows.js'

const builtClient = new URL('../../../dist/client.js', import.meta.url).href
const prefix = 'service/'
const settingCount = 20
const opensAtOnce = 50
const changeTimeoutMs = 30_000
const Settings = v.object({ version: v.number(), options: v.record(v.string(), v.string()) })

/** The time from the start of a put until the last subscriber has the new, validated object. */
const steps: readonly Step<EmptyServer>[] = [10, 1000].map((count) => ({
  rows: [{ name: `config change reaches ${count.toLocaleString('en-US')} clients`, unit: 'ms' }],
  measure: async (server, time) => [await measureFanOut(server, count, time)],
}))

export const configGroup: Group<EmptyServer> = {
  lifetime: 'group',
  open: openEmptyServer,
  steps: [...steps, ...instancesSteps],
}

async function measureFanOut({ port, pids }: EmptyServer, count: number, time: RunTime) {
  const endpoint = `127.0.0.1:${port}`
  // tsx wraps each closure of the source in a call that names it, which users do not pay for.
  const { connect }: typeof import('../../../src/client.js') = await import(builtClient)
  await using writer = connect(endpoint)
  let version = 0
  await writer.put(`${prefix}version`, `${version}`)
  for (let index = 1; index < settingCount; index++) {
    await writer.put(`${prefix}options/name${index}`, JSON.stringify('v'.repeat(32)))
  }

  let onReceived = (): void => undefined
  const subscribe = async (client: Client): Promise<void> => {
    const config = await client.config(prefix, Settings)
    config.on('change', ({ value }) => {
      if (value.version === version) onReceived()
    })
  }
  const change = async (): Promise<void> => {
    let waiting = count
    let timer: NodeJS.Timeout | undefined
    const received = new Promise<void>((resolve, reject) => {
      timer = setTimeout(
        () => reject(new Error(`${waiting} clients missed a change`)),
        changeTimeoutMs,
      )
      onReceived = () => {
        if (--waiting === 0) resolve()
      }
    })
    try {
      await Promise.all([received, writer.put(`${prefix}version`, `${++version}`)])
    } finally {
      clearTimeout(timer)
    }
  }

  // Each client has its own connection.
  const clients = Array.from({ length: count }, () => connect(endpoint))
  try {
    for (let first = 0; first < count; first += opensAtOnce) {
      await Promise.all(clients.slice(first, first + opensAtOnce).map(subscribe))
    }
    return await withCpuTime(pids, () => repeated(change, time))
  } finally {
    await Promise.all(clients.map((client) => client.close()))
  }
}
