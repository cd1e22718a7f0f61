import { expect, test } from 'vitest'
import { startMember } from '../../support/member-process.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import type { Calls } from './calls.js'
import { LoadGenerator } from './generator.js'
import { durationOf, openLoopOf } from './jobs.js'

const time = { warmUpSeconds: 0.1, measureSeconds: 0.2 }
const stallMs = 400

test('an open loop keeps sending while the server stalls, so the stall shows in every latency', async () => {
  await using folder = await temporaryFolder('stall')
  await using server = await startMember({ engine: 'memory', dataDirectory: `${folder.path}/data` })
  const port = Number(server.endpoint.split(':').at(-1))
  const calls: Calls = { kind: 'scattered puts', keys: 100 }
  const generator = new LoadGenerator(2, () => {})
  const { load } = await generator.during(
    port,
    openLoopOf(calls, 500, durationOf(time)),
    async () => {
      process.kill(server.process.pid, 'SIGSTOP')
      await StartedProcess.run({
        command: process.execPath,
        args: ['-e', `setTimeout(() => {}, ${stallMs})`],
      })
      process.kill(server.process.pid, 'SIGCONT')
    },
  )
  expect(load.latency?.maxMs).toBeGreaterThan(stallMs * 0.9)
  expect(load.latency?.p50Ms).toBeGreaterThan(stallMs * 0.1)
})
