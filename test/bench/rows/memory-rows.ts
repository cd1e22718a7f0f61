import { setTimeout as pause } from 'node:timers/promises'
import { KvService } from '../../../src/wire/generated/services.js'
import { CompactionRequest, DeleteRangeRequest, PutRequest } from '../../../src/wire/index.js'
import { RawClient } from '../../support/raw-client.js'
import type { Setup } from '../group.js'
import { distinctKey } from '../load/messages.js'
import type { Measurement, Step } from '../measurement.js'
import { DataSet } from './data-set.js'
import { residentMemory } from './process-usage.js'

const mostKeys = 300_000
/** Idle time before the last measurement, for `mostKeys`. Both runtimes free memory lazily. */
const longestIdleMs = 25_000
const timeoutMs = 120_000

/** Resident memory of a new server while up to `dataSetKeys` keys are put, deleted and compacted. */
export function memorySteps(dataSetKeys: number): readonly Step<Setup>[] {
  const keys = Math.min(dataSetKeys, mostKeys)
  const states = ['empty', `${keys.toLocaleString('en-US')} keys`, 'keys deleted and compacted']
  return [
    {
      rows: states.map((state) => ({
        name: `resident memory of a new server, ${state}`,
        unit: 'MiB',
      })),
      measure: (setup) => measureMemory(setup, keys),
    },
  ]
}

async function measureMemory(setup: Setup, keys: number): Promise<Measurement[]> {
  await using data = await DataSet.open(setup)
  const empty = await totalMemory(data)
  await data.load(keys)
  const full = await totalMemory(data)
  await deleteAndCompact(data, keys)
  await pause((longestIdleMs * keys) / mostKeys)
  return [empty, full, await totalMemory(data)]
}

async function totalMemory({ pid }: DataSet): Promise<Measurement> {
  const { anonymousMib, fileBackedMib } = await residentMemory(pid)
  return { figure: anonymousMib + fileBackedMib }
}

async function deleteAndCompact({ endpoint }: DataSet, keys: number): Promise<void> {
  const client = new RawClient(endpoint)
  try {
    const key = distinctKey(0)
    const all = DeleteRangeRequest.create({ key, rangeEnd: distinctKey(keys) })
    await client.call(KvService.deleteRange, all, timeoutMs)
    // A compaction keeps the deletions of its own revision.
    const { header } = await client.call(KvService.put, PutRequest.create({ key }))
    const compaction = CompactionRequest.create({ revision: header?.revision ?? 0, physical: true })
    await client.call(KvService.compact, compaction, timeoutMs)
  } finally {
    client.close()
  }
}
