import { execFile } from 'node:child_process'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { Client } from '../../../src/client.js'
import { entryPoint } from '../../support/member-process.js'
import type { Measurement, Step } from '../measurement.js'
import type { EmptyServer } from './empty-server.js'

const builtClient = new URL('../../../dist/client.js', import.meta.url).href
const opensAtOnce = 50
/** Lets the command start and load the reports. If it takes longer, the result only gets worse. */
const headStartMs = 2000

/**
 * The time from the moment that the last instance has the new settings, before it writes its report,
 * until the command has exited. All instances update at once.
 */
export const instancesSteps: readonly Step<EmptyServer>[] = [10, 1000].map((count) => ({
  rows: [{ name: `instances --wait, ${count.toLocaleString('en-US')} instances`, unit: 'ms' }],
  measure: async (server) => [await measureWait(server, count)],
}))

async function measureWait({ port }: EmptyServer, count: number): Promise<Measurement> {
  const endpoint = `127.0.0.1:${port}`
  const report = `deploy/instances-${count}/`
  const { connect }: typeof import('../../../src/client.js') = await import(builtClient)
  const command = [entryPoint, 'instances', report, '--wait', '--endpoints', endpoint]
  await using writer = connect(endpoint)
  await writer.put('deploy/settings/version', '1')

  let released = Promise.resolve()
  let lastUpdateMs = 0
  const validate = (value: unknown) => released.then(() => ({ value }))
  const schema = { '~standard': { version: 1, vendor: 'bench', validate } } as const
  const start = async (client: Client): Promise<void> => {
    const config = await client.config('deploy/settings/', schema, { report })
    config.on('change', () => {
      lastUpdateMs = performance.now()
    })
  }

  const clients = Array.from({ length: count }, () => connect(endpoint))
  try {
    for (let first = 0; first < count; first += opensAtOnce) {
      await Promise.all(clients.slice(first, first + opensAtOnce).map(start))
    }
    while ((await writer.range(report, { limit: 1 })).count < count) await pause(100)
    released = pause(headStartMs)
    await writer.put('deploy/settings/version', '2')
    await promisify(execFile)(process.execPath, command)
    return { figure: performance.now() - lastUpdateMs }
  } finally {
    await Promise.all(clients.map((client) => client.close()))
  }
}
