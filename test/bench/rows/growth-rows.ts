import { untilIdle } from '../cpu-time.js'
import type { Group } from '../group.js'
import type { Calls } from '../load/calls.js'
import { closedLoopOf } from '../load/jobs.js'
import type { Step } from '../measurement.js'
import { DataSet } from './data-set.js'
import { residentMemory } from './process-usage.js'

const rangeKeys = 100

/** Grows one store to 1%, 10% and 100% of `keys`, and runs the same steps at each size. */
export function growthGroup(keys: number): Group<DataSet> {
  const sizes = [keys / 100, keys / 10, keys].map(Math.floor).filter((size) => size >= rangeKeys)
  return { lifetime: 'round', open: DataSet.open, steps: sizes.flatMap(stepsAt) }
}

function stepsAt(keys: number): Step<DataSet>[] {
  const ranges = { kind: 'ranges', keys, countOnly: false } as const
  const steps = [
    loadStep,
    memoryStep('after loading'),
    restartStep,
    memoryStep('after the restart'),
    rateStep('get', { ...ranges, size: 1 }, 100),
    rateStep(`range of ${rangeKeys} keys`, { ...ranges, size: rangeKeys }, 10),
    rateStep('put', { kind: 'scattered puts', keys }, 100),
  ]
  const size = `at ${keys.toLocaleString('en-US')} keys`
  return steps.map((step) => ({
    rows: step.rows.map(({ name, unit }) => ({ name: `${size}, ${name}`, unit })),
    async measure(data, time) {
      await data.bulkLoad(keys)
      await untilIdle(data.pids)
      return await step.measure(data, time)
    },
  }))
}

const loadStep: Step<DataSet> = {
  rows: [
    { name: 'load time from empty', unit: 's' },
    { name: 'load rate since the previous size', unit: 'keys/s' },
  ],
  async measure({ bulkLoads }) {
    const seconds = bulkLoads.reduce(
      (sum, { operations = 0, figure }) => sum + operations / figure,
      0,
    )
    return [{ figure: seconds }, ...bulkLoads.slice(-1)]
  },
}

const restartStep: Step<DataSet> = {
  rows: [{ name: 'restart to ready', unit: 'ms' }],
  measure: async (data) => [await data.restart()],
}

function memoryStep(when: string): Step<DataSet> {
  return {
    rows: ['anonymous', 'file-backed'].map((kind) => ({
      name: `${kind} memory ${when}`,
      unit: 'MiB',
    })),
    async measure({ pid }) {
      const { anonymousMib, fileBackedMib } = await residentMemory(pid)
      return [{ figure: anonymousMib }, { figure: fileBackedMib }]
    },
  }
}

function rateStep(name: string, calls: Calls, connections: number): Step<DataSet> {
  const shape = { connections, streams: 1 }
  return {
    rows: [{ name: `${name}, ${connections} connections`, unit: 'requests/s' }],
    measure: async (data, time) => [
      await data.generator.rate(data, closedLoopOf(calls, shape, time), time),
    ],
  }
}
