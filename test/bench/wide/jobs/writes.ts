import { KvService, WatchService } from '../../../../src/wire/generated/services.js'
import { Compare, RequestOp, WatchCreateRequest } from '../../../../src/wire/index.js'
import { chunks, valuesOf } from '../inputs.js'
import type { Job, Task } from '../job.js'
import {
  batchLength,
  each,
  fill,
  fillFrom,
  putOf,
  rangeOf,
  revisionOf,
  take,
  write,
} from '../requests.js'
import type { Rpc } from '../rpc.js'

const storesEntries = { baseline: 'etcd', stores: ({ entries }) => entries }
const storesNothing = { baseline: 'etcd', prepare: fill, stores: () => [] }
const returnsValues = { baseline: 'etcd', returns: ({ entries }) => valuesOf(entries) }

export const puts: Job = {
  name: 'puts',
  size: 200,
  ...storesEntries,
  rpc: (rpc, { entries }) => each(entries, (entry) => rpc.call(KvService.put, putOf(entry))),
  client: (client, { entries }) => each(entries, ([key, value]) => client.put(key, value)),
}

export const transactions: Job = {
  name: 'transactions of 100 puts',
  size: 1000,
  ...storesEntries,
  rpc: (rpc, { entries }) => write(rpc, entries),
  client: (client, { entries }) =>
    each(chunks(entries, batchLength), (batch) =>
      client.transact((tx) => {
        for (const [key, value] of batch) tx.put(key, value)
      }),
    ),
}

const watchers = 10

export const writeJobs: readonly Job[] = [
  transactions,
  puts,
  {
    name: 'one put',
    size: 100,
    operations: () => 1,
    ...storesEntries,
    prepare: ({ admin, entries }) => write(admin, entries.slice(1)),
    command: (run, { entries }) => run(['put', ...entries[0]]),
  },
  {
    name: 'conditional puts',
    size: 100,
    ...storesEntries,
    rpc: (rpc, { entries }) =>
      each(entries, (entry) =>
        rpc.call(KvService.txn, {
          compare: [Compare.create({ key: Buffer.from(entry[0]), version: 0 })],
          success: [RequestOp.create({ requestPut: putOf(entry) })],
        }),
      ),
    client: (client, { entries }) =>
      each(entries, ([key, value]) => client.put(key, value, { ifRevision: 0 })),
  },
  {
    name: 'deletes',
    size: 100,
    ...storesNothing,
    rpc: (rpc, { entries }) =>
      each(entries, ([key]) => rpc.call(KvService.deleteRange, { key: Buffer.from(key) })),
    client: (client, { entries }) => each(entries, ([key]) => client.delete(key)),
  },
  {
    name: 'delete a prefix',
    size: 1000,
    ...storesNothing,
    rpc: (rpc, { prefix }) => rpc.call(KvService.deleteRange, rangeOf(prefix)),
    client: (client, { prefix }) => client.deletePrefix(prefix),
    command: (run, { prefix }) => run(['del', prefix, '--prefix']),
  },
  {
    name: 'puts with 10 watchers',
    size: 50,
    ...returnsValues,
    prepare: async ({ admin }) => (await revisionOf(admin)) + 1,
    rpc: (rpc, task) => whileWatching(() => watchRpc(rpc, task), puts.rpc(rpc, task)),
    client: (client, task) =>
      whileWatching(() => watchClient(client, task), puts.client(client, task)),
  },
  {
    name: 'watch replay',
    size: 1000,
    ...returnsValues,
    readOnly: true,
    prepare: fillFrom,
    rpc: watchRpc,
    client: watchClient,
    async command(run, { prefix, revision, size }) {
      const lines = await run(['watch', prefix, '--prefix', `--rev=${revision}`], {
        lines: 3 * size,
      })
      return lines.filter((_, index) => index % 3 === 2)
    },
  },
]

async function whileWatching(watch: () => Promise<unknown>, writing: Promise<unknown>) {
  const [, values] = await Promise.all([writing, ...Array.from({ length: watchers }, watch)])
  return values
}

async function watchRpc(rpc: Rpc, { prefix, revision, size }: Task): Promise<Uint8Array[]> {
  const createRequest = WatchCreateRequest.create({ ...rangeOf(prefix), startRevision: revision })
  const values: Uint8Array[] = []
  for await (const { events, canceled } of rpc.stream(WatchService.watch, { createRequest })) {
    for (const { kv } of events) values.push(kv.value)
    if (canceled || values.length >= size) break
  }
  return values
}

async function watchClient(client, { prefix, revision, size }: Task): Promise<string[]> {
  return (await take(client.watch(prefix, { from: revision }), size)).map(({ value }) => value)
}
