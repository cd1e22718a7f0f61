import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Entry } from '../inputs.js'
import { library } from '../interfaces.js'
import type { Job, Task } from '../job.js'
import { each, fill, write } from '../requests.js'
import { reading } from './reads.js'
import { assignedIn, leavesOf, nested } from './transfers.js'

/** A Standard Schema that accepts anything, so that no validator's time is measured. */
const anything = { '~standard': { version: 1, vendor: 'bench', validate: (value) => ({ value }) } }
const configChanges = 20

export const settingsJobs: readonly Job[] = [
  {
    name: 'load a config',
    ...reading,
    baseline: 'list',
    client: (client, { prefix }) => loadConfig(client, prefix),
  },
  {
    name: 'change a config 20 times',
    size: 500,
    // The schema receives all settings after each change.
    operations: (size) => size * (configChanges + 1),
    baseline: 'list',
    prepare: fill,
    async client(client, { prefix, entries }) {
      await using config = await client.config(prefix, anything)
      const [[key, value]] = entries
      for (let left = configChanges - 1; left >= 0; left--) {
        await Promise.all([once(config, 'change'), client.put(key, value + 'b'.repeat(left))])
      }
      return leavesOf(config.value)
    },
    returns: reading.returns,
  },
  {
    name: 'expand references',
    ...reading,
    baseline: 'list',
    prepare: (task) => write(task.admin, withReferences(task)),
    client: (client, { prefix }) => loadConfig(client, prefix, { expand: true }),
    command: async (run, { prefix }) =>
      assignedIn(await run(['export', prefix, '--format=env', '--expand'])),
    returns: ({ entries }) => entries.map((_, index) => entries[index - (index % 2)][1]),
  },
  {
    name: 'run a program',
    ...reading,
    size: 200,
    baseline: 'one get',
    operations: () => 1,
    async command(run, { prefix }) {
      const variables = await run(['run', `--prefix=${prefix}`, '--', 'env'])
      return assignedIn(variables.filter((line) => /^[A-Z]{6}_[A-Z]+\d+=[a-z]+$/.test(line)))
    },
  },
  {
    name: 'import --wait for a rollout',
    size: 5,
    hasClients: true,
    prepare: startFleet,
    command: (run, { folder, prefix, size }) =>
      run([
        'import',
        join(folder, 'in.json'),
        `--prefix=${prefix}`,
        `--wait=fleet-${prefix}`,
        `--expect=${size}`,
      ]),
    stores: ({ entries }) => [entries[0]],
  },
  {
    name: 'start an embedded server with a seed',
    size: 1000,
    baseline: 'transactions of 100 puts',
    async embed({ Metastore }, { entries, folder, prefix }) {
      const seed = Object.fromEntries(entries)
      await using server = await Metastore.create({ dataDirectory: join(folder, 'data'), seed })
      return [`${(await server.client.range(prefix, { limit: 1 })).count}`]
    },
    returns: ({ size }) => [`${size}`],
  },
]

async function loadConfig(client, prefix: string, options = {}): Promise<string[]> {
  await using config = await client.config(prefix, anything, options)
  return leavesOf(config.value)
}

/** Every second value refers to the one before it. */
export function withReferences({ entries, prefix }: Task): Entry[] {
  const variableOf = ([key]: Entry) => key.slice(prefix.length).replace('/', '_').toUpperCase()
  return entries.map((entry, index) =>
    index % 2 === 0 ? entry : [entry[0], `\${${variableOf(entries[index - 1])}}`],
  )
}

/** Starts one rolling instance per entry, and writes a file that changes their one setting. */
async function startFleet({ admin, endpoint, entries, folder, prefix, resources }: Task) {
  await write(admin, [[entries[0][0], 'before']])
  await writeFile(
    join(folder, 'in.json'),
    JSON.stringify(nested({ entries: [entries[0]], prefix })),
  )
  const options = { report: `fleet-${prefix}`, rolling: { bakeTimeMs: 0, ready: () => true } }
  await each(entries, async () => {
    const client = resources.use(library.connect(endpoint))
    const config = resources.use(await client.config(prefix, anything, options))
    config.on('change', () => undefined)
  })
}
