import { once } from 'node:events'
import { Worker } from 'node:worker_threads'

export interface Schedule {
  /** The time from the start until the first run. */
  readonly firstMs: number
  readonly periodMs: number
  /** `dueMs` is on the clock of `performance.now()`. */
  run(dueMs: number): void
}

const program = `
  const { parentPort, workerData: schedules } = require('node:worker_threads')
  const nowMs = () => Number(process.hrtime.bigint()) / 1e6
  const sleeper = new Int32Array(new SharedArrayBuffer(4))
  const startMs = nowMs()
  const dues = schedules.map(({ firstMs }) => startMs + firstMs)
  parentPort.postMessage(startMs)
  for (;;) {
    const index = dues.indexOf(Math.min(...dues))
    Atomics.wait(sleeper, 0, 0, dues[index] - nowMs())
    parentPort.postMessage(index)
    dues[index] += schedules[index].periodMs
  }
`

/**
 * Runs schedules at fixed rates until `stop` is called. A thread keeps the time, because Node's
 * timers fire up to 1 ms late, which would count as latency. Runs that fall behind are made up for.
 */
export async function pace(
  schedules: readonly Schedule[],
): Promise<{ readonly startMs: number; stop(): void }> {
  const workerData = schedules.map(({ firstMs, periodMs }) => ({ firstMs, periodMs }))
  const worker = new Worker(program, { eval: true, workerData })
  const clockOffsetMs = performance.now() - Number(process.hrtime.bigint()) / 1e6
  const runs = schedules.map(() => 0)
  let startMs = 0
  // Queued messages arrive in one turn, so the second listener cannot wait for a promise.
  worker.once('message', (threadStartMs: number) => {
    startMs = threadStartMs + clockOffsetMs
    worker.on('message', (index: number) => {
      const schedule = schedules[index] as Schedule
      const count = runs[index] as number
      runs[index] = count + 1
      schedule.run(startMs + schedule.firstMs + count * schedule.periodMs)
    })
  })
  await once(worker, 'message')
  return { startMs, stop: () => void worker.removeAllListeners('message').terminate() }
}
