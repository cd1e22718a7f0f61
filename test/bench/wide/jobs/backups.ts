import { mkdtemp, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '../../../../src/embed/testing/free-ports.js'
import { KvService, MaintenanceService } from '../../../../src/wire/generated/services.js'
import { archivedThrough } from '../../../support/archive-progress.js'
import { backupFlags } from '../../rows/backup-rows.js'
import { saveSnapshot } from '../../rows/direct-calls.js'
import type { Job, JobGroup, Task } from '../job.js'
import { rangeOf, write } from '../requests.js'
import { grpcRpc, type Rpc } from '../rpc.js'
import { keysIn, naming } from './history.js'
import { fillAlone } from './maintenance.js'
import { reading } from './reads.js'
import { assignedIn } from './transfers.js'
import { transactions } from './writes.js'

const archiveFlags = (folder: string) => [...backupFlags(folder), '--backup-segment-interval=100ms']
const restoring = { size: 2000, readOnly: true, returns: ({ size }) => [`${size}`] } as const
const newFolderIn = ({ folder }: Task) => mkdtemp(join(folder, 'run'))
const snapshotOf = ({ folder }: Task) => join(folder, 'snapshot')
const archiveOf = ({ folder }: Task) => join(folder, 'archive')
/** A snapshot is verified by its size here, and by its contents in the restore. */
const holdsValues = (bytes: number, { entries }: Task) => [
  `${bytes > entries.flat().join('').length}`,
]

export const backupJobs: readonly Job[] = [
  {
    name: 'snapshot',
    size: 2000,
    baseline: 'etcd',
    readOnly: true,
    coversStore: true,
    prepare: fillAlone,
    async rpc(rpc, task) {
      let bytes = 0
      for await (const { blob } of rpc.stream(MaintenanceService.snapshot)) bytes += blob.length
      return holdsValues(bytes, task)
    },
    async command(run, task) {
      const file = `${snapshotOf(task)}-${crypto.randomUUID()}`
      await run(['snapshot', 'save', file])
      return holdsValues((await stat(file)).size, task)
    },
    returns: () => ['true'],
  },
  {
    name: 'restore a snapshot and start',
    ...restoring,
    baseline: 'etcd',
    async prepare(task) {
      await fillAlone(task)
      await saveSnapshot(task, snapshotOf(task))
    },
    async command(_run, task) {
      const folder = await newFolderIn(task)
      await task.subject.restore(snapshotOf(task), join(folder, 'data'))
      return startAndCount({ ...task, folder })
    },
  },
  {
    name: 'restart',
    ...restoring,
    baseline: 'etcd',
    prepare: (task) => onOwnServer(task, [], (rpc) => write(rpc, task.entries)),
    command: (_run, task) => startAndCount(task),
  },
  {
    name: 'recover from an archive and start',
    ...restoring,
    baseline: 'restore a snapshot and start',
    prepare: archive,
    async command(run, task) {
      const folder = await newFolderIn(task)
      await run([
        'recover',
        `--from=${archiveOf(task)}`,
        `--data-dir=${join(folder, 'data')}`,
        `--initial-advertise-peer-urls=http://127.0.0.1:${await freePort()}`,
        '--yes',
      ])
      return startAndCount({ ...task, folder })
    },
  },
  {
    name: 'export from an archive',
    ...reading,
    baseline: 'export env',
    prepare: archive,
    command: async (run, task) =>
      assignedIn(await run(['export', task.prefix, '--format=env', `--from=${archiveOf(task)}`])),
  },
  {
    name: 'history from an archive',
    ...naming,
    baseline: 'history of a prefix',
    prepare: archive,
    command: async (run, task) =>
      keysIn(await run(['history', task.prefix, `--from=${archiveOf(task)}`]), task.prefix),
  },
]

export const archivedJobs: JobGroup = {
  flags: archiveFlags,
  jobs: [
    {
      name: 'transactions with a continuous backup',
      size: transactions.size,
      baseline: transactions.name,
      async rpc(rpc, { entries, endpoint }) {
        await write(rpc, entries)
        await archivedThrough(endpoint)
      },
      stores: ({ entries }) => entries,
    },
  ],
}

/** Runs a server in the task's folder. It counts as a command, because it exits during the job. */
async function onOwnServer<Result>(
  { subject, folder }: Task,
  flags: readonly string[],
  use: (rpc: Rpc, endpoint: string) => Promise<Result>,
): Promise<Result> {
  const { endpoint, stop } = await subject.start(folder, { flags })
  try {
    using rpc = grpcRpc(endpoint)
    return await use(rpc, endpoint)
  } finally {
    await stop()
  }
}

function startAndCount(task: Task): Promise<string[]> {
  return onOwnServer(task, [], async (rpc) => {
    const { count } = await rpc.call(KvService.range, { ...rangeOf(task.prefix), countOnly: true })
    return [`${count}`]
  })
}

/** Writes the keys after the archive's only snapshot, so that they are in its segments. */
function archive(task: Task): Promise<unknown> {
  return onOwnServer(task, archiveFlags(task.folder), async (rpc, endpoint) => {
    await archivedThrough(endpoint)
    await write(rpc, task.entries)
    await archivedThrough(endpoint)
  })
}
