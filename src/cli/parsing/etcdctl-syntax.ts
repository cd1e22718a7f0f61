import { clientFlags, includeRecordsFlag, keepAccessFlag, typedFlag } from './command-definition.js'
import { encryptBackupsFlag } from './setup-definitions.js'

/** etcdctl's flags for the output format, which `--json` replaces. */
export const outputFlags: readonly string[] = ['-w', '--write-out', '--hex']

/** etcdctl's flags for a new user's password. */
export const etcdctlPasswordFlags: readonly string[] = [
  '--new-user-password',
  '--no-password',
  '--interactive',
]

/** The etcdctl commands that have no command of the same name here, and the nearest one, if any. */
const etcdctlCommands: ReadonlyMap<string, string | undefined> = new Map([
  ...'alarm check defrag downgrade elect lease lock move-leader txn'
    .split(' ')
    .map((name) => [name, undefined] as const),
  ['endpoint', 'status'],
  ['compaction', 'compact'],
  ['role', 'user'],
  ['member update', undefined],
  ['user get', 'user list'],
  ['user delete', 'user remove'],
  ['user grant-role', 'user add'],
  ['user revoke-role', 'user remove'],
  ['auth disable', undefined],
  ['auth status', undefined],
  ['make-mirror', 'mirror'],
])

/** Returns where to find an etcdctl command that metastore lacks, or undefined for any other word. */
export function etcdctlAdvice(word: string): string | undefined {
  if (!etcdctlCommands.has(word)) return undefined
  const nearest = etcdctlCommands.get(word)
  const advice = `unknown command; use \`etcdctl ${word}\`, which works with metastore`
  return nearest === undefined ? advice : `${advice} (see also \`metastore ${nearest}\`)`
}

/**
 * Rewrites the forms of etcdctl's global flags for commander. They can precede the command, so they
 * are moved behind it. A server's command line, which has no command, is returned unchanged.
 */
export function fromEtcdctlSyntax(words: readonly string[]): string[] {
  const explicit = withExplicitValues(words)
  let start = 0
  for (let word = explicit[0]; word !== undefined; word = explicit[start]) {
    const [name = ''] = word.split('=', 1)
    const isKnown = clientFlagOf(name) !== undefined || outputFlags.includes(name)
    if (/^(--json|--hex|-w=?(fields|json|protobuf|simple|table))$/.test(word)) start += 1
    else if (isKnown) start += word.includes('=') ? 1 : 2
    else break
  }
  const [command, ...rest] = explicit.slice(start)
  // The server takes `--debug true`, with the value as a separate word.
  if (command === undefined || /^(-.*|[01tf]|true|false)$/is.test(command)) return [...words]
  return [command, ...explicit.slice(0, start), ...rest]
}

/** A boolean flag takes its value only after `=`, and any other value can start with a dash. */
function withExplicitValues(words: readonly string[]): string[] {
  const explicit: string[] = []
  for (const [index, word] of words.entries()) {
    if (word === '--') return [...explicit, ...words.slice(index)]
    const previous = explicit.at(-1) ?? ''
    if (clientFlagOf(previous)?.required && /^-[^-]/.test(word)) {
      explicit[explicit.length - 1] = `${previous}=${word}`
    } else if (/^-d(=|$)/.test(word)) explicit.push(`--discovery-srv${word.slice(2)}`)
    else explicit.push(takesBoolean(word) ? `${word}=true` : word)
  }
  return explicit
}

function takesBoolean(word: string): boolean {
  const ownFlags = [includeRecordsFlag, encryptBackupsFlag, keepAccessFlag, typedFlag]
  return ownFlags.some(({ long }) => long === word) || clientFlagOf(word)?.optional === true
}

function clientFlagOf(word: string) {
  return clientFlags.find(({ long }) => long === word)
}
