import { execFile } from 'node:child_process'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import { connect } from '../../../src/client.js'
import { encodeReport } from '../../../src/settings/fleet/instance-report.js'
import { entryPoint } from '../../support/member-process.js'
import type { Measurement, Step } from '../measurement.js'
import type { EmptyServer } from './empty-server.js'

const settings = 'deploy/settings/'
const writesAtOnce = 100
/** Lets the command start and load the reports. If it takes longer, the result only gets worse. */
const headStartMs = 2000

/**
 * The time from the last report's update until the command has exited. The reports are written
 * directly and in one burst, so that no instances compete with the command for the CPU.
 */
export const instancesSteps: readonly Step<EmptyServer>[] = [10, 1000].map((count) => ({
  rows: [{ name: `instances --wait, ${count.toLocaleString('en-US')} instances`, unit: 'ms' }],
  measure: async (server) => [await measureWait(server, count)],
}))

async function measureWait({ port }: EmptyServer, count: number): Promise<Measurement> {
  const endpoint = `127.0.0.1:${port}`
  const prefix = `deploy/instances-${count}/`
  await using client = connect(endpoint)
  const lease = await client.lease({ ttlSeconds: 60 })
  const reportAll = async (revision: number): Promise<void> => {
    const running = { revision, marks: [{ keys: 1, modRevision: revision }] }
    let next = 0
    const write = async (): Promise<void> => {
      for (let pid = next++; pid < count; pid = next++) {
        const report = encodeReport({ host: 'bench', pid, prefixes: [settings], running })
        await client.put(`${prefix}${pid}`, report, { lease })
      }
    }
    await Promise.all(Array.from({ length: writesAtOnce }, write))
  }

  await reportAll(await client.put(`${settings}version`, '1'))
  const revision = await client.put(`${settings}version`, '2')
  const command = [entryPoint, 'instances', prefix, '--wait', '--endpoints', endpoint]
  const [exitedMs, updatedMs] = await Promise.all([
    promisify(execFile)(process.execPath, command).then(() => performance.now()),
    pause(headStartMs)
      .then(() => reportAll(revision))
      .then(() => performance.now()),
  ])
  await lease.revoke()
  return { figure: Math.max(0, exitedMs - updatedMs) }
}
