import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { KvService, MaintenanceService } from '../../../src/wire/generated/services.js'
import {
  CompactionRequest,
  DeleteRangeRequest,
  HashKVRequest,
  RangeRequest,
} from '../../../src/wire/index.js'
import type { RawClient } from '../../support/raw-client.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { cpuTimeMs, timed, timedCommand } from '../cpu-time.js'
import { closedLoopOf, durationOf, fillOf, openLoopOf } from '../load/jobs.js'
import { distinctKey } from '../load/messages.js'
import type { Measurement, Outcome, RunTime, Step } from '../measurement.js'
import { bareDiskStep } from './bare-disk-row.js'
import { type DataSet, timedStart } from './data-set.js'
import { longestJobMs, saveSnapshot, withClient } from './direct-calls.js'
import { memoryGrowthMib } from './process-usage.js'

const putsPerSecond = 500

/**
 * A long-running job on a large data set, measured by its duration and its effect on concurrent
 * puts.
 */
interface LongJob {
  readonly name: string
  /** Whether the job's duration gets its own row. */
  readonly timed: boolean
  prepare?(data: DataSet): Promise<unknown>
  /** Returns the duration in ms if the job is timed, or the reason it cannot run. */
  run(data: DataSet, time: RunTime): Promise<Outcome>
  cleanUp?(data: DataSet): Promise<unknown>
}

/** The first step measures raw disk latency as a baseline. */
export function longJobSteps(keys: number): readonly Step<DataSet>[] {
  const all = keys.toLocaleString('en-US')
  const ranged = Math.min(10_000, keys)
  const jobs: LongJob[] = [
    {
      name: 'idle time',
      timed: false,
      run: (_data, time) => pause(time.measureSeconds * 1000, { figure: 0 }),
    },
    { name: `counts of ${all} keys`, timed: false, run: rangesOf(keys, keys, true) },
    {
      name: `ranges of ${ranged.toLocaleString('en-US')} keys`,
      timed: false,
      run: rangesOf(keys, ranged, false),
    },
    { name: `HashKV of ${all} keys`, timed: true, run: hashes },
    deletion(keys),
    { name: `snapshot of ${all} keys`, timed: true, run: timedSnapshot },
  ]
  return [
    bareDiskStep(putsPerSecond),
    ...jobs.map((job) => underLoadStep(job, keys)),
    restoreStep(all),
  ]
}

/** Separate from the other long jobs, because it removes history that they depend on. */
export function compactionStep(keys: number): Step<DataSet> {
  return underLoadStep(compaction(keys), keys)
}

function underLoadStep(job: LongJob, keys: number): Step<DataSet> {
  const puts = { name: `${putsPerSecond} puts/s during ${job.name}, max latency`, unit: 'ms' }
  return {
    rows: [...(job.timed ? [{ name: job.name, unit: 'ms' }] : []), puts],
    async measure(data, time) {
      await job.prepare?.(data)
      // Write only the first half, so that the delete job at the end of the key space still removes
      // old keys.
      const calls = { kind: 'scattered puts', keys: Math.floor(keys / 2) } as const
      const { result, load } = await data.generator.during(
        data.port,
        openLoopOf(calls, putsPerSecond, durationOf(time)),
        () => job.run(data, time),
      )
      await job.cleanUp?.(data)
      const waited: Outcome =
        'figure' in result && load.latency !== undefined
          ? { figure: load.latency.maxMs, latency: load.latency }
          : result
      return [...(job.timed ? [result] : []), waited]
    },
  }
}

function rangesOf(keys: number, size: number, countOnly: boolean): LongJob['run'] {
  return async ({ generator, port }, time) => {
    const calls = { kind: 'ranges', keys, size, countOnly } as const
    const shape = { connections: 1, streams: 1 }
    return await generator.measure(port, closedLoopOf(calls, shape, time))
  }
}

/** Repeats HashKV for the measurement time and returns the mean duration. */
async function hashes(data: DataSet, time: RunTime): Promise<Outcome> {
  return withClient(data, async (client) => {
    const started = performance.now()
    const beforeMs = cpuTimeMs(data.pid)
    for (let done = 1; ; done++) {
      const request = HashKVRequest.create()
      const answer = await client.unary(MaintenanceService.hashKv, request, longestJobMs)
      if ('failure' in answer) {
        if (answer.failure.code === 'UNIMPLEMENTED') return { omitted: 'HashKV is UNIMPLEMENTED' }
        throw new Error(answer.failure.message)
      }
      const elapsedMs = performance.now() - started
      if (elapsedMs < time.measureSeconds * 1000) continue
      return { figure: elapsedMs / done, cpuMs: (cpuTimeMs(data.pid) - beforeMs) / done }
    }
  })
}

async function timedSnapshot(data: DataSet): Promise<Measurement> {
  await using folder = await temporaryFolder('bench')
  return await timed(data.pids, () => saveSnapshot(data, join(folder.path, 'snapshot')))
}

function restoreStep(keys: string): Step<DataSet> {
  return {
    rows: [
      { name: `memory used by a snapshot of ${keys} keys`, unit: 'MiB' },
      { name: `restore of a snapshot of ${keys} keys`, unit: 'ms' },
      { name: `first start from a snapshot of ${keys} keys`, unit: 'ms' },
    ],
    async measure(data) {
      // The memory of an earlier snapshot would hide the growth.
      await data.restart()
      const { subject, pid } = data
      await using folder = await temporaryFolder('bench')
      const file = join(folder.path, 'snapshot')
      const memoryMib = await memoryGrowthMib(pid, () => saveSnapshot(data, file))
      const restore = await timedCommand(() => subject.restore(file, join(folder.path, 'data')))
      const { server, startup } = await timedStart(subject, folder.path)
      await server.stop()
      return [{ figure: memoryMib }, restore, startup]
    },
  }
}

function deletion(keys: number): LongJob {
  const deleted = Math.min(10_000, Math.floor(keys / 2))
  const first = keys - deleted
  return {
    name: `delete of ${deleted.toLocaleString('en-US')} keys in one request`,
    timed: true,
    run: (data) =>
      withClient(data, async (client) => {
        const request = DeleteRangeRequest.create({
          key: distinctKey(first),
          rangeEnd: distinctKey(keys),
        })
        return timed(data.pids, async () => {
          const response = await client.call(KvService.deleteRange, request, longestJobMs)
          if (response.deleted !== deleted) throw new Error(`${response.deleted} keys were deleted`)
        })
      }),
    cleanUp: ({ generator, port }) =>
      generator.measure(port, fillOf({ kind: 'ascending puts', first }, deleted)),
  }
}

/**
 * Compacts and then rewrites every key first, so that the measured compaction removes one revision
 * per key.
 */
function compaction(keys: number): LongJob {
  return {
    name: `compaction of ${keys.toLocaleString('en-US')} revisions, physical`,
    timed: true,
    async prepare(data) {
      await withClient(data, async (client) => compactTo(client, await revisionOf(client)))
      await data.generator.measure(data.port, fillOf({ kind: 'scattered puts', keys }, keys))
    },
    run: (data) =>
      withClient(data, async (client) => {
        const revision = await revisionOf(client)
        return timed(data.pids, () => compactTo(client, revision))
      }),
  }
}

async function revisionOf(client: RawClient): Promise<number> {
  const request = RangeRequest.create({ key: distinctKey(0) })
  const { header } = await client.call(KvService.range, request)
  return header?.revision ?? 0
}

async function compactTo(client: RawClient, revision: number): Promise<void> {
  const request = CompactionRequest.create({ revision, physical: true })
  await client.call(KvService.compact, request, longestJobMs)
}
