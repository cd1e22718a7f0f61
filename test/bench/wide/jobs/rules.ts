import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { RulesService } from '../../../../src/wire/generated/services.js'
import { PrefixQuota, PrefixSchema, SchemaFile } from '../../../../src/wire/index.js'
import { changed } from '../inputs.js'
import type { Job, Task } from '../job.js'
import { fill, write } from '../requests.js'
import type { Rpc } from '../rpc.js'
import { withReferences } from './settings.js'
import { puts } from './writes.js'

const json = JSON.stringify({
  additionalProperties: { type: 'object', additionalProperties: { type: 'string' } },
})
/** No unexpanded reference matches the pattern. */
const strictJson = JSON.stringify({
  type: 'object',
  additionalProperties: {
    type: 'object',
    additionalProperties: { type: 'string', pattern: '^[a-z]+$', maxLength: 300 },
  },
})
const setSchema = PrefixSchema.create({ files: [SchemaFile.create({ name: 'schema.json', json })] })
const setQuota = PrefixQuota.create({ bytes: 1_000_000_000, writesPerSecond: 1_000_000 })
const checkedPuts = 10

const changeRule = (rpc: Rpc, prefix: string, change: object) =>
  rpc.call(RulesService.change, { prefix: Buffer.from(prefix), ...change })
const fewChanges = (task: Task): Task => ({
  ...task,
  entries: changed(task.entries.slice(0, checkedPuts)),
})

export const ruleJobs: readonly Job[] = [
  {
    ...puts,
    name: 'puts under a quota',
    size: 100,
    baseline: puts.name,
    prepare: ({ admin, prefix }) => changeRule(admin, prefix, { setQuota }),
  },
  {
    name: 'quota usage',
    size: 1000,
    baseline: 'list',
    readOnly: true,
    coversStore: true,
    async prepare(task) {
      await fill(task)
      await changeRule(task.admin, task.prefix, { setQuota })
      task.resources.defer(() => changeRule(task.admin, task.prefix, { removeQuota: true }))
    },
    async rpc(rpc, { prefix }) {
      const { rules } = await rpc.call(RulesService.list, { withUsage: true })
      return [`${rules.find((rule) => `${rule.prefix}` === prefix).usedBytes}`]
    },
    async command(run, { prefix }) {
      const quotas = JSON.parse((await run(['quota', 'list', '--json'])).join(''))
      return [`${quotas.find((quota) => quota.prefix === prefix).usedBytes}`]
    },
    returns: ({ entries }) => [`${entries.flat().join('').length + 256 * entries.length}`],
  },
  {
    name: 'set a schema',
    size: 500,
    baseline: 'list',
    prepare: (task) => Promise.all([fill(task), writeFile(join(task.folder, 'schema.json'), json)]),
    async rpc(rpc, task) {
      await changeRule(rpc, task.prefix, { setSchema })
      return storedSchema(task)
    },
    async command(run, task) {
      await run(['schema', 'set', task.prefix, join(task.folder, 'schema.json')])
      return storedSchema(task)
    },
    returns: () => [json],
  },
  {
    name: 'set a strict schema with --expand',
    size: 500,
    baseline: 'set a schema',
    async prepare(task) {
      await write(task.admin, withReferences(task))
      await writeFile(join(task.folder, 'schema.json'), strictJson)
    },
    async command(run, task) {
      await run(['schema', 'set', task.prefix, join(task.folder, 'schema.json'), '--expand'])
      return storedSchema(task)
    },
    returns: () => [strictJson],
  },
  {
    name: '10 puts under a schema',
    size: 500,
    operations: () => checkedPuts,
    baseline: puts.name,
    async prepare(task) {
      await fill(task)
      await changeRule(task.admin, task.prefix, { setSchema })
    },
    rpc: (rpc, task) => puts.rpc(rpc, fewChanges(task)),
    client: (client, task) => puts.client(client, fewChanges(task)),
    stores: (task) => [...fewChanges(task).entries, ...task.entries.slice(checkedPuts)],
  },
]

async function storedSchema({ admin, prefix }: Task): Promise<string[]> {
  const { schema } = await admin.call(RulesService.getSchema, { prefix: Buffer.from(prefix) })
  return schema.files.map((file) => file.json)
}
