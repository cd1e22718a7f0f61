import { type Command, Option } from 'commander'
import type { CommandDefinition } from './command-definition.js'

/** Names the server, which is the root of the command tree and also runs without this word. */
export const serverCommand = 'serve'

/** Follows the server's flags in `--help`. */
const serverHelpFooter = `
Every setting is also an environment variable: --data-dir is ETCD_DATA_DIR. Flags take precedence
over variables. With --config-file (YAML, with flag names as keys), both are ignored, unless the
file has flags-override-file: true.

Examples:
  metastore
  metastore --port 4000
  metastore --name one --data-dir /var/lib/metastore --listen-client-urls http://0.0.0.0:2379
  metastore --engine memory --listen-client-urls http://127.0.0.1:0
  metastore --name a --listen-peer-urls http://10.0.0.1:2380 \\
    --initial-advertise-peer-urls http://10.0.0.1:2380 \\
    --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380

Keys: metastore get --help (also put, del, ls, watch, cp and mv)
History: metastore history --help (also diff, undo and rollback)
Topics: metastore topic --help
Backups: metastore snapshot --help
Copy a running etcd or metastore: metastore mirror --help`

interface Section {
  readonly title: string
  readonly summary: string
  readonly commands: readonly CommandDefinition[]
}

/** Returns the output of `metastore help`, which must fit in 24 lines of 80 columns. */
export function overview(sections: readonly Section[]): string {
  return [
    'Usage: metastore [flags]',
    'or:    metastore <command> [flags]',
    '',
    ...sections.flatMap(({ title, summary, commands }) => [
      `${title}: ${summary}`,
      `  ${commands.map(({ name }) => name).join(', ')}`,
    ]),
    '',
    `Without a command, or with "${serverCommand}", it runs the server: metastore --port 4000`,
    `For flags, run "metastore help <command>" or "metastore help ${serverCommand}".`,
  ].join('\n')
}

/** Returns the output of `metastore --help`: the overview, then the server's flags. */
export function mainHelp(sections: readonly Section[], root: Command): string {
  const help = Object.assign(root.createHelp(), { visibleCommands: () => [] })
  // The overview replaces the first paragraph, which is the usage.
  const [, ...server] = help.formatHelp(root, help).split('\n\n')
  return [overview(sections), ...server].join('\n\n') + serverHelpFooter
}

/** Returns a group's version of a flag, which has each meaning that its commands give the flag. */
export function groupFlag(option: Option, commands: readonly CommandDefinition[]): Option {
  const meanings = new Map<string, string[]>()
  for (const { name, flags = [] } of commands) {
    const text = flags.find(({ long, hidden }) => long === option.long && !hidden)?.description
    if (text !== undefined) meanings.getOrInsert(text, []).push(name)
  }
  if (meanings.size < 2) return option
  const description = [...meanings].map(([text, names]) => `${names.join(', ')}: ${text}`)
  return Object.assign(new Option(option.flags), option, { description: description.join('\n') })
}
