// Jobs on the whole store, which holds nothing but the task's keys.
import { KvService, MaintenanceService } from '../../../../src/wire/generated/services.js'
import { changed } from '../inputs.js'
import type { Job, Task } from '../job.js'
import { fill, write } from '../requests.js'

const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }

/** Removes all other keys and their history first. */
export async function fillAlone(task: Task): Promise<number> {
  const { admin } = task
  await write(admin, task.entries.slice(0, 1))
  const { header } = await admin.call(KvService.deleteRange, everything)
  await admin.call(KvService.compact, { revision: header.revision, physical: true })
  await admin.call(MaintenanceService.defragment)
  return fill(task)
}

async function fillTwice(task: Task): Promise<number> {
  await fillAlone({ ...task, entries: changed(task.entries) })
  return fill(task)
}

const keeping = { size: 1000, baseline: 'etcd', stores: ({ entries }) => entries }

export const maintenanceJobs: readonly Job[] = [
  {
    name: 'HashKV',
    ...keeping,
    readOnly: true,
    coversStore: true,
    prepare: fillAlone,
    rpc: async (rpc) => [`${(await rpc.call(MaintenanceService.hashKv)).hash !== 0}`],
    returns: () => ['true'],
  },
  {
    name: 'compaction',
    ...keeping,
    size: 500,
    prepare: fillTwice,
    async rpc(rpc, { revision, admin }) {
      await rpc.call(KvService.compact, { revision, physical: true })
      const earlier = { key: Buffer.of(0), revision: revision - 1 }
      return [await admin.call(KvService.range, earlier).catch(({ message }) => message.slice(-9))]
    },
    returns: () => ['compacted'],
  },
  {
    name: 'defragment',
    ...keeping,
    size: 500,
    async prepare(task) {
      await task.admin.call(KvService.compact, { revision: await fillTwice(task), physical: true })
    },
    rpc: (rpc) => rpc.call(MaintenanceService.defragment),
  },
  {
    name: 'status',
    size: 1000,
    operations: () => 1,
    readOnly: true,
    coversStore: true,
    baseline: 'one get',
    prepare: fillAlone,
    client: async (client) => [`${(await client.status()).healthy}`],
    command: async (run) => [`${JSON.parse((await run(['status', '--json'])).join('')).healthy}`],
    returns: () => ['true'],
  },
]
