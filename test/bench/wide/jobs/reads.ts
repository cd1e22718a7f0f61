import { AdminService, KeysService, KvService } from '../../../../src/wire/generated/services.js'
import { keysOf, valuesOf } from '../inputs.js'
import type { Job } from '../job.js'
import { each, fill, fillAndChange, pages, rangeOf } from '../requests.js'

const pageSize = 500
const byValueDescending = { sortTarget: 4, sortOrder: 2 }

/** A job that reads the task's values. */
export const reading = {
  size: 1000,
  readOnly: true,
  prepare: fill,
  returns: ({ entries }) => valuesOf(entries),
} as const

export const valuesIn = (items: readonly { value: unknown }[]) => items.map(({ value }) => value)
const foldersOf = ({ entries }) => new Set(keysOf(entries).map((key) => key.replace(/\w+$/, '')))

export const readJobs: readonly Job[] = [
  {
    name: 'gets',
    ...reading,
    size: 200,
    baseline: 'etcd',
    rpc: (rpc, { entries }) =>
      each(entries, async ([key]) => {
        const { kvs } = await rpc.call(KvService.range, { key: Buffer.from(key) })
        return kvs[0].value
      }),
    client: (client, { entries }) => each(entries, ([key]) => client.get(key)),
  },
  {
    name: 'one get',
    ...reading,
    operations: () => 1,
    baseline: 'etcd',
    command: (run, { entries }) => run(['get', entries[0][0], '--print-value-only']),
    returns: ({ entries }) => [entries[0][1]],
  },
  {
    name: 'list',
    ...reading,
    baseline: 'etcd',
    rpc: async (rpc, { prefix }) =>
      valuesIn((await rpc.call(KvService.range, rangeOf(prefix))).kvs),
    client: async (client, { prefix }) => valuesIn(await client.list(prefix)),
    command: (run, { prefix }) => run(['get', prefix, '--prefix', '--print-value-only']),
  },
  {
    name: 'list in pages',
    ...reading,
    baseline: 'etcd',
    async rpc(rpc, { prefix }) {
      const responses = await pages(
        (fields) => rpc.call(KvService.range, fields),
        { ...rangeOf(prefix), limit: pageSize },
        ({ more, kvs }) => more && { key: Buffer.concat([kvs.at(-1).key, Buffer.of(0)]) },
      )
      return responses.flatMap(({ kvs }) => valuesIn(kvs))
    },
    client: async (client, { prefix }) =>
      valuesIn(await Array.fromAsync(client.scan(prefix, { pageSize }))),
  },
  {
    name: 'list names',
    ...reading,
    baseline: 'etcd',
    async rpc(rpc, { prefix }) {
      const { kvs } = await rpc.call(KvService.range, { ...rangeOf(prefix), keysOnly: true })
      return kvs.map(({ key }) => key)
    },
    command: (run, { prefix }) => run(['get', prefix, '--prefix', '--keys-only']),
    returns: ({ entries }) => keysOf(entries),
  },
  {
    name: 'list at an earlier revision',
    ...reading,
    baseline: 'etcd',
    prepare: fillAndChange,
    rpc: async (rpc, { prefix, revision }) =>
      valuesIn((await rpc.call(KvService.range, { ...rangeOf(prefix), revision })).kvs),
    client: async (client, { prefix, revision }) =>
      valuesIn(await client.list(prefix, { revision })),
    command: (run, { prefix, revision }) =>
      run(['get', prefix, '--prefix', '--print-value-only', `--rev=${revision}`]),
  },
  {
    name: 'sorted range with a limit',
    ...reading,
    baseline: 'etcd',
    async rpc(rpc, { prefix }) {
      const request = { ...rangeOf(prefix), ...byValueDescending, limit: 10 }
      return valuesIn((await rpc.call(KvService.range, request)).kvs)
    },
    returns: ({ entries }) => valuesOf(entries).sort().slice(-10),
  },
  {
    name: 'live copy',
    ...reading,
    baseline: 'list',
    async client(client, { prefix }) {
      await using live = await client.live(prefix)
      return [...live.values()]
    },
  },
  {
    name: 'search',
    ...reading,
    baseline: 'list',
    async rpc(rpc, { prefix, entries }) {
      const responses = await pages(
        (fields) => rpc.call(KeysService.search, fields),
        { prefix: Buffer.from(prefix), text: Buffer.from(entries[0][1]) },
        ({ nextAfter }) => nextAfter.length > 0 && { after: nextAfter },
      )
      return responses.flatMap(({ kvs }) => kvs.map(({ key }) => key))
    },
    returns: ({ entries }) => [entries[0][0]],
  },
  {
    name: 'list folders',
    ...reading,
    baseline: 'list',
    async rpc(rpc, { prefix }) {
      const responses = await pages(
        (fields) => rpc.call(KeysService.list, fields),
        { prefix: Buffer.from(prefix), delimiter: Buffer.from('/') },
        ({ more, entries }) => more && { after: entries.at(-1).name },
      )
      return responses.flatMap(({ entries }) => entries.map(({ name }) => name))
    },
    returns: foldersOf,
  },
  {
    name: 'top',
    ...reading,
    baseline: 'list',
    async rpc(rpc, { prefix }) {
      const { total } = await rpc.call(AdminService.getPrefixSizes, { prefix: Buffer.from(prefix) })
      return [`${total.keys}`]
    },
    command: async (run, { prefix }) => [
      `${JSON.parse((await run(['top', prefix, '--json'])).join('')).total.keys}`,
    ],
    returns: ({ size }) => [`${size}`],
  },
]
