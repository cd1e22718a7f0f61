import { HistoryService, KvService } from '../../../../src/wire/generated/services.js'
import { keysOf } from '../inputs.js'
import type { Job } from '../job.js'
import { each, fill, fillAndChange, pages, rangeOf } from '../requests.js'
import { reading, valuesIn } from './reads.js'
import { transactions } from './writes.js'

/** Returns the task's keys that a command's output names. */
const keysIn = (lines: readonly string[], prefix: string) =>
  new Set(lines.join('\n').match(new RegExp(`${prefix}\\w+/\\w+`, 'g')))

const naming = { ...reading, baseline: 'list', returns: ({ entries }) => keysOf(entries) }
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
    command: (run, { revision }) => run(['undo', `${revision}`, '--yes']),
  },
]
