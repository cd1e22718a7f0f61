import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import { longestJobMs } from '../../rows/direct-calls.js'
import { commandOf } from '../command.js'
import { changed, type Entry, keysOf, moved } from '../inputs.js'
import type { Command, Job, Task } from '../job.js'
import { write } from '../requests.js'
import { reading } from './reads.js'
import { transactions } from './writes.js'

/** Returns the entries as the object that a configuration file holds. */
export function nested({ entries, prefix }: Pick<Task, 'entries' | 'prefix'>): object {
  const folders = {}
  for (const [key, value] of entries) {
    const [folder, name] = key.slice(prefix.length).split('/')
    folders[folder] ??= {}
    folders[folder][name] = value
  }
  return folders
}

export const leavesOf = (folders: object): string[] => Object.values(folders).flatMap(Object.values)

/** Returns the values of lines such as `NAME=value` or `NAME='value'`. */
export const assignedIn = (lines: readonly string[]): string[] =>
  lines.map((line) => line.slice(line.indexOf('=') + 1).replaceAll("'", ''))

const writing = { size: 500, baseline: transactions.name }
/** A task's entries in one of its folders. */
const under = ({ entries, prefix }: Task, folder: string): Entry[] =>
  moved(entries, prefix, prefix + folder)
const fillSource = (task: Task) => write(task.admin, under(task, 'a/'))

const writeJson = ({ folder, prefix }: Task, entries: readonly Entry[]) =>
  writeFile(join(folder, 'in.json'), JSON.stringify(nested({ entries, prefix })))
const importJson = (run: Command, { folder, prefix }: Task, ...flags: string[]) =>
  run(['import', join(folder, 'in.json'), `--prefix=${prefix}`, ...flags])

const imports = Object.entries({ json: JSON.stringify, yaml: stringify }).map(
  ([format, encode]): Job => ({
    name: `import ${format}`,
    ...writing,
    size: 1000,
    prepare: (task) => writeFile(join(task.folder, `in.${format}`), encode(nested(task))),
    command: (run, { folder, prefix }) =>
      run(['import', join(folder, `in.${format}`), `--prefix=${prefix}`]),
    stores: ({ entries }) => entries,
  }),
)

const exports = Object.entries({
  'nested-json': (lines) => leavesOf(JSON.parse(lines.join('\n'))),
  'nested-yaml': (lines) => leavesOf(parse(lines.join('\n'))),
  env: assignedIn,
  properties: assignedIn,
}).map(
  ([format, decode]): Job => ({
    name: `export ${format}`,
    ...reading,
    baseline: 'list',
    command: async (run, { prefix }) => decode(await run(['export', prefix, `--format=${format}`])),
  }),
)

export const transferJobs: readonly Job[] = [
  ...imports,
  {
    name: 'import --keep-edits over an import',
    // Replacing values takes one revision, which cannot hold the 10,000 entries of a first import.
    ...writing,
    baseline: 'import json',
    async prepare(task) {
      await writeJson(task, changed(task.entries))
      await importJson(
        commandOf(task.subject, task.endpoint, AbortSignal.timeout(longestJobMs)),
        task,
      )
      await writeJson(task, task.entries)
    },
    command: (run, task) => importJson(run, task, '--keep-edits'),
    stores: ({ entries }) => entries,
  },
  ...exports,
  {
    name: 'diff of two prefixes',
    ...reading,
    baseline: 'list',
    prepare: (task) => write(task.admin, [...under(task, 'a/'), ...changed(under(task, 'b/'))]),
    client: async (client, { prefix }) =>
      (await client.diff(`${prefix}a/`, `${prefix}b/`)).changes.map(({ key }) => key),
    command: async (run, { prefix }) =>
      (await run(['diff', `${prefix}a/`, `${prefix}b/`])).flatMap(
        (line) => /^~ (\S+\d)/.exec(line)?.[1] ?? [],
      ),
    returns: ({ entries, prefix }) => keysOf(moved(entries, prefix, '')),
  },
  {
    name: 'cp',
    ...writing,
    prepare: fillSource,
    client: (client, { prefix }) => client.copy(`${prefix}a/`, `${prefix}b/`),
    command: (run, { prefix }) => run(['cp', `${prefix}a/`, `${prefix}b/`, '--yes']),
    stores: (task) => [...under(task, 'a/'), ...under(task, 'b/')],
  },
  {
    name: 'mv',
    ...writing,
    prepare: fillSource,
    client: (client, { prefix }) => client.move(`${prefix}a/`, `${prefix}b/`),
    command: (run, { prefix }) => run(['mv', `${prefix}a/`, `${prefix}b/`, '--yes']),
    stores: (task) => under(task, 'b/'),
  },
]
