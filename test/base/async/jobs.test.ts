import { readdirSync, readFileSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { jobTable, never } from '../../../src/base/async/job-table.js'
import { Job, startJob } from '../../../src/base/async/jobs.js'
import { pause } from '../../../src/base/time/clock.js'
import { FakeClock } from '../../support/fake-clock.js'

/** Starts a job, and records when each of its runs begins. */
function start(name, { run = () => {}, ...options } = {}) {
  const clock = new FakeClock()
  const startMs = clock.nowMs()
  const runs: number[] = []
  const record = (signal) => {
    runs.push(clock.nowMs() - startMs)
    return run(signal, clock)
  }
  return { clock, runs, job: new Job(name, { clock, run: record, ...options }) }
}

test('pauses between the end of one run and the start of the next', async () => {
  const { clock, runs } = start('checking memory', {
    run: (signal, clock) => pause(clock, 2500, signal),
  })
  await clock.advance(8000)
  expect(runs).toEqual([1000, 4500, 8000])
})

test('a first run without a pause starts synchronously', async () => {
  const { clock, runs } = start('early compaction')
  expect(runs).toEqual([0])
  await clock.advance(2000)
  expect(runs).toEqual([0, 1000, 2000])
})

test('a job that never repeats leaves no timer', async () => {
  const { clock, runs } = start('comparing hashes after a start')
  await clock.advance(60_000)
  expect([runs, clock.timerCount]).toEqual([[5000], 0])
})

test('a job can choose each pause, leave it to its row, and end', async () => {
  const pauses = [10, undefined, 20, never]
  const { clock, runs } = start('checking memory', { pauseMs: () => pauses.shift() })
  await clock.advance(60_000)
  expect([runs, clock.timerCount]).toEqual([[10, 1010, 1030], 0])
})

test.each([
  ['replacing a broker', [2000]],
  ['checking memory', [1000, 2000, 3000]],
])('on a member that is the leader only briefly, "%s" runs at %j', async (name, expected) => {
  const answers = [false, true, false]
  const { clock, runs } = start(name, { isLeader: () => answers.shift() })
  await clock.advance(3000)
  expect(runs).toEqual(expected)
})

test('rejects a job that lacks what its row requires', () => {
  expect(() => start('replacing a broker')).toThrow('isLeader')
  expect(() => start('introducing this member to its peers')).toThrow('pauseMs')
})

test('reports a failure, and runs again', async () => {
  const [error, onError] = [new Error('failed'), vi.fn()]
  const run = vi.fn().mockRejectedValueOnce(error)
  const { clock, runs } = start('checking memory', { run, onError })
  await clock.advance(2000)
  expect([runs, onError.mock.calls]).toEqual([[1000, 2000], [[error]]])
})

test('throws a failure that nothing handles from a timer, and runs again', async () => {
  const run = vi.fn().mockImplementationOnce(() => expect.unreachable('a bug'))
  const { clock, runs } = start('early compaction', { run })
  await expect(clock.advance(0)).rejects.toThrow('a bug')
  await clock.advance(1000)
  expect(runs).toEqual([0, 1000])
})

test('closing cancels a run, waits for it, and does not report its failure', async () => {
  const [onError, onClosed] = [vi.fn(), vi.fn()]
  const run = async (signal, clock) => {
    await pause(clock, 60_000, signal)
    await pause(clock, 100, undefined)
    throw signal.reason
  }
  const { clock, runs, job } = start('early compaction', { run, onError })
  void job.close().then(onClosed)
  await clock.advance(0)
  expect(onClosed).not.toHaveBeenCalled()
  await clock.advance(100)
  expect(onClosed).toHaveBeenCalled()
  await job.close()
  expect([runs, onError.mock.calls, clock.timerCount]).toEqual([[0], [], 0])
})

test('a signal stops a job, also before its first run', async () => {
  const [clock, signal, run] = [new FakeClock(), new CancelSource(), vi.fn()]
  startJob('checking memory', { clock, signal, run })
  await clock.advance(1000)
  signal.abort(undefined)
  startJob('early compaction', { clock, signal, run })
  expect(clock.timerCount).toBe(0)
  await clock.advance(5000)
  expect(run).toHaveBeenCalledTimes(1)
})

test('every row of the table is started somewhere', () => {
  const source = new URL('../../../src/', import.meta.url)
  const text = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => readFileSync(new URL(path, source), 'utf8'))
    .join('\n')
  const started = [...text.matchAll(/(?:Job|#start)\(\s*'([^']+)'/g)].map(([, name]) => name)
  expect(started).toEqual(expect.arrayContaining(Object.keys(jobTable)))
})
