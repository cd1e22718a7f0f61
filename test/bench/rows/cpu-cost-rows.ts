// Jobs of a fixed size on one member, measured by the CPU time that they take.
import { join } from 'node:path'
import { KvService, MaintenanceService } from '../../../src/wire/generated/services.js'
import { HashKVRequest } from '../../../src/wire/index.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { cpuCostMs, timedCommand } from '../cpu-time.js'
import type { Group, Setup } from '../group.js'
import { median, type Step } from '../measurement.js'
import { DataSet, timedStart } from './data-set.js'
import { longestJobMs, randomPut, saveSnapshot, sendAll, withClient } from './direct-calls.js'
import { peakResidentMib } from './process-usage.js'
import { renewalStep } from './renewal-rows.js'

const putsInFlight = 50
const hashes = 5
const restarts = 5

/** Every job except the restart grows with `keys`. */
export function cpuCostGroups(keys: number): readonly Group<DataSet>[] {
  const share = (part: number) => Math.ceil(keys * part)
  const open = (setup: Setup) => DataSet.open(setup)
  return [
    {
      lifetime: 'measurement',
      open,
      steps: [
        putStep({ size: '1 MB', bytes: 1e6, count: share(0.003), keys: 1 }),
        putStep({ size: '32 KiB', bytes: 2 ** 15, count: share(0.05) }),
        putStep({ size: '4 KiB', bytes: 2 ** 12, count: share(0.1) }),
        renewalStep(share(0.1)),
        restartStep,
      ],
    },
    { lifetime: 'group', open, steps: [hashStep(keys), restoreStep(keys)] },
  ]
}

interface Puts {
  readonly size: string
  readonly bytes: number
  readonly count: number
  /** Default: a new key for each put. */
  readonly keys?: number
}

function putStep({ size, bytes, count, keys = Number.POSITIVE_INFINITY }: Puts): Step<DataSet> {
  const name = `${size} put, ${count.toLocaleString('en-US')} times`
  const warmUps = Math.ceil(count / 4)
  return {
    rows: [
      { name: `${name}, CPU time per put`, unit: 'µs' },
      { name: `${name}, peak resident memory`, unit: 'MiB' },
    ],
    measure: (data) =>
      withClient(data, async (client) => {
        const put = (index: number) =>
          client.call(KvService.put, randomPut(index % keys, bytes), longestJobMs)
        await sendAll(warmUps, putsInFlight, put)
        const cpuMs = await cpuCostMs(data.pids, () =>
          sendAll(count, putsInFlight, (index) => put(warmUps + index)),
        )
        return [{ figure: (cpuMs * 1000) / count }, { figure: await peakResidentMib(data.pid) }]
      }),
  }
}

const restartStep: Step<DataSet> = {
  rows: [{ name: 'restart with 1,000 keys, CPU time until the first read', unit: 'ms' }],
  async measure(data) {
    await data.load(1000)
    const cpuMs: number[] = []
    while (cpuMs.length < restarts) cpuMs.push((await data.restart()).cpuMs ?? Number.NaN)
    return [{ figure: median(cpuMs) }]
  },
}

function hashStep(keys: number): Step<DataSet> {
  return {
    rows: [{ name: `HashKV of ${keys.toLocaleString('en-US')} keys, CPU time`, unit: 'ms' }],
    async measure(data) {
      await data.load(keys)
      const cpuMs = await withClient(data, (client) => {
        const hash = () =>
          client.call(MaintenanceService.hashKv, HashKVRequest.create(), longestJobMs)
        return cpuCostMs(data.pids, () => sendAll(hashes, 1, hash))
      })
      return [{ figure: cpuMs / hashes }]
    },
  }
}

/** etcd only copies the file and builds its index at the first start, so both steps count. */
function restoreStep(keys: number): Step<DataSet> {
  const name = `restore of ${keys.toLocaleString('en-US')} keys and first start, CPU time`
  return {
    rows: [{ name, unit: 'ms' }],
    async measure(data) {
      const { subject } = data
      await data.load(keys)
      await using folder = await temporaryFolder('bench')
      const file = join(folder.path, 'snapshot')
      await saveSnapshot(data, file)
      const restore = await timedCommand(() => subject.restore(file, join(folder.path, 'data')))
      const { server, startup } = await timedStart(subject, folder.path)
      await server.stop()
      return [{ figure: (restore.cpuMs ?? Number.NaN) + (startup.cpuMs ?? Number.NaN) }]
    },
  }
}
