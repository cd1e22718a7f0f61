import { HistoryService, KvService } from '../../../../src/wire/generated/services.js'
import { chunks, keysOf } from '../inputs.js'
import type { Job, Task } from '../job.js'
import {
  batchLength,
  each,
  fill,
  fillAndChange,
  fillFrom,
  pages,
  rangeOf,
  take,
} from '../requests.js'
import { reading, valuesIn } from './reads.js'
import { transactions } from './writes.js'

/** Returns the task's keys that a command's output names. */
export const keysIn = (lines: readonly string[], prefix: string) =>
  new Set(lines.join('\n').match(new RegExp(`${prefix}\\w+/\\w+`, 'g')))

export const naming = { ...reading, baseline: 'list', returns: ({ entries }) => keysOf(entries) }
const revisionsOf = ({ entries }: Task) => chunks(entries, batchLength).length
const restoring = { size: 500, baseline: transactions.name, stores: ({ entries }) => entries }

export const historyJobs: readonly Job[] = [
  {
    name: 'history of a prefix',
    ...naming,
    async rpc(rpc, { prefix }) {
      const responses = await pages(
        (fields) => rpc.call(HistoryService.list, fields),
        { ...rangeOf(prefix), limit: 1000 },
        ({ nextBefore, nextResumeAt }) =>
          nextBefore > 0 && { before: nextBefore, resumeAt: nextResumeAt },
      )
      return responses.flatMap(({ events }) => events.map(({ kv }) => kv.key))
    },
    client: async (client, { prefix }) =>
      (await Array.fromAsync(client.history({ prefix }))).map(({ key }) => key),
    command: async (run, { prefix }) => keysIn(await run(['history', prefix, '--prefix']), prefix),
  },
  {
    name: 'history of single keys',
    ...reading,
    size: 50,
    baseline: 'gets',
    rpc: (rpc, { entries }) =>
      each(entries, async ([key]) => {
        const { events } = await rpc.call(HistoryService.list, { key: Buffer.from(key) })
        return events[0].kv.value
      }),
    client: async (client, { entries }) =>
      valuesIn((await each(entries, ([key]) => Array.fromAsync(client.history(key)))).flat()),
  },
  {
    name: 'change feed',
    ...naming,
    baseline: 'watch replay',
    prepare: fillFrom,
    async client(client, task) {
      const feed = client.followHistory({ prefix: task.prefix }, { since: task.revision - 1 })
      const revisions = await take(feed, revisionsOf(task))
      return revisions.flatMap(({ changes }) => changes.map(({ key }) => key))
    },
    async command(run, task) {
      const range = [`--since=${task.revision - 1}`, `--limit=${revisionsOf(task)}`]
      return keysIn(
        await run(['history', task.prefix, '--follow', '--json', ...range]),
        task.prefix,
      )
    },
  },
  {
    name: 'diff since a revision',
    ...naming,
    prepare: fillAndChange,
    async rpc(rpc, { prefix, revision }) {
      const responses = await pages(
        (fields) => rpc.call(HistoryService.diff, fields),
        { ...rangeOf(prefix), fromRevision: revision, limit: 1000 },
        ({ nextAfter }) => nextAfter.length > 0 && { after: nextAfter },
      )
      return responses.flatMap(({ diffs }) => diffs.map(({ after }) => after.key))
    },
    client: async (client, { prefix, revision }) =>
      (await client.diff(prefix, { since: revision })).changes.map(({ key }) => key),
    command: async (run, { prefix, revision }) =>
      keysIn(await run(['diff', prefix, `--since=${revision}`]), prefix),
  },
  {
    name: 'rollback',
    ...restoring,
    prepare: fillAndChange,
    rpc: (rpc, { prefix, revision }) =>
      rpc.call(HistoryService.rollback, { ...rangeOf(prefix), targetRevision: revision }),
    client: (client, { prefix, revision }) => client.rollback(prefix, { to: revision }),
    command: (run, { prefix, revision }) => run(['rollback', prefix, `--to=${revision}`, '--yes']),
  },
  {
    name: 'undo',
    ...restoring,
    async prepare(task) {
      await fill(task)
      return (await task.admin.call(KvService.deleteRange, rangeOf(task.prefix))).header.revision
    },
    client: (client, { revision }) => client.undo(revision),
    command: (run, { revision }) => run(['undo', `${revision}`, '--yes']),
  },
]
