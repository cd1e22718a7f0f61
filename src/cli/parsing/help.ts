import { Option } from 'commander'
import type { CommandDefinition } from './command-definition.js'

/** `help serve` describes the server, which has no command of its own. */
export const serverTopic = 'serve'

/** Follows the server's flags and the commands in `--help`. */
export const serverHelpFooter = `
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

Keys: metastore get --help (also put, del, ls and watch)
History: metastore history --help (also diff and rollback)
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
    'Usage: metastore <command> [flags]',
    '',
    ...sections.flatMap(({ title, summary, commands }) => [
      `${title}: ${summary}`,
      `  ${commands.map(({ name }) => name).join(', ')}`,
    ]),
    '',
    'Without a command, metastore runs the server: metastore --data-dir ./data',
    `For flags, run "metastore help <command>" or "metastore help ${serverTopic}".`,
  ].join('\n')
}

/** Returns a group's version of a flag, which has each meaning that its commands give the flag. */
export function groupFlag(option: Option, commands: readonly CommandDefinition[]): Option {
  const meanings = new Map<string, string[]>()
  for (const { name, flags = [] } of commands) {
    const text = flags.find(({ long, hidden }) => long === option.long && !hidden)?.description
    if (text !== undefined) meanings.set(text, [...(meanings.get(text) ?? []), name])
  }
  if (meanings.size < 2) return option
  const description = [...meanings].map(([text, names]) => `${names.join(', ')}: ${text}`)
  return Object.assign(new Option(option.flags), option, { description: description.join('\n') })
}
