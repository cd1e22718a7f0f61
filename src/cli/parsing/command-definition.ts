import type { Option } from 'commander'
import { type FlagValues, flag, repeatable, withChoices } from './flag.js'

export type Operand = readonly [syntax: string, description: string, rule?: 'not-empty']

/** Defines a command for parsing, its handler's argument type, the help and the flag reference. */
export interface CommandDefinition {
  readonly name: string
  readonly summary: string
  /** Follows the summary in the command's own help. */
  readonly details?: string
  readonly operands?: readonly Operand[]
  readonly flags?: readonly Option[]
  /** Whether it also accepts the server's flags, which its help hides. */
  readonly takesServerFlags?: true
  readonly commands?: readonly CommandDefinition[]
}

/** A parsed command, such as `topic create orders --partitions 3`. */
export interface ParsedCommand<Flags, Name extends string = string> {
  readonly kind: 'subcommand'
  /** The command's words, such as `topic create`. */
  readonly name: Name
  readonly operands: readonly string[]
  readonly flags: Flags
}

/** The parsed form of a definition, or of each command in a group. */
export type Parsed<Definition, Group extends string = ''> = Definition extends CommandDefinition
  ? Definition extends { readonly commands: readonly (infer Child)[] }
    ? Parsed<Child, `${Group}${Definition['name']} `>
    : ParsedCommand<
        FlagValues<Definition['flags'] extends readonly Option[] ? Definition['flags'] : []>,
        `${Group}${Definition['name']}`
      >
  : never

export const dryRunFlag = flag('--dry-run', 'Print what would change, and change nothing')
export const includeRecordsFlag = flag(
  '--include-records [boolean]',
  'With =false, leave out the topic records, which go to <file>.records',
)

export const keepAccessFlag = flag(
  '--keep-access [boolean]',
  "Keep the newest readable users, roles, passwords and authentication state; with =false, take the source's (default: true)",
)

export const backupKeyFlag = flag(
  '--backup-key-file <path>',
  'age identity file for an encrypted backup, or "none" for an unencrypted one (default: the member\'s setting, or $METASTORE_BACKUP_KEY_FILE)',
)
export const prefixFlag = flag('--prefix', 'Select all keys that start with the given key')
export const ignoredPrefixFlag = flag('--prefix', 'Has no effect').hideHelp()
export const jsonFlag = flag('--json', 'Print JSON; binary data is in keyBase64 and valueBase64')
export const resultJsonFlag = flag('--json', 'Print the result as JSON')
export const namesFlag = withChoices(
  flag(
    '--names <style>',
    'Naming of variables and properties: keep (case unchanged), spring or dotnet (lists become one setting per element). In variables, spring drops _ except from a name such as SERVER_PORT',
  ),
  ['keep', 'spring', 'dotnet'],
)
export const typedFlag = flag(
  '--typed [boolean]',
  'With =false, take each value as the text that is stored, with any JSON quotes (default: true)',
)
export const expandFlag = flag(
  '--expand',
  `Replace \${NAME} in values with the key that has this variable name, with Compose's operators such as \${NAME:-default}; $\${ is a literal \${`,
)
export const maskSecretsFlag = flag(
  '--mask-secrets',
  'In JSON, print values with ******** in place of their secrets',
)
export const showSecretsFlag = flag(
  '--show-secrets',
  'Do not mask passwords, tokens and private keys',
)
export const auditReasonFlag = flag(
  '--reason <text>',
  'Reason to record in the audit log; at most 1 KiB',
)
export const reasonFlag = flag('--reason <text>', 'Reason to record in the history; at most 1 KiB')
export const atFlag = flag(
  '--at <time>',
  'Read as of this time, such as 15m (ago), 2026-03-01T14:30 or a revision',
)

/** Returns etcdctl's credential flags with a prefix, such as `from-`. */
export function connectionFlags<Prefix extends '' | 'from-' | 'to-'>(
  heading: string,
  prefix: Prefix,
) {
  const flags = [
    flag(`--${prefix}cacert <path>`, 'CA certificates (PEM) for verifying the server'),
    flag(`--${prefix}cert <path>`, 'Client certificate (PEM)'),
    flag(`--${prefix}key <path>`, 'Private key (PEM) of the client certificate'),
    flag(`--${prefix}user <name:password>`, 'Credentials, if authentication is enabled'),
    flag(`--${prefix}password <password>`, `Password, if --${prefix}user has only a name`),
    flag(
      `--${prefix}password-file <path>`,
      `File of at most 64 KiB with the password or token, read at each login (a pipe only once). A final line ending is ignored, and --${prefix}user is only a name`,
    ),
  ]
  for (const option of flags) option.helpGroup(heading)
  return flags
}

const connectionHeading = 'Connection (also read from variables such as ETCDCTL_ENDPOINTS):'

/** The flags of every command that connects to one cluster. */
export const clientFlags = [
  repeatable(
    flag(
      '--endpoints <urls>',
      'Cluster endpoints (default: 127.0.0.1:2379). If repeated, the last wins, but a command that only reads can fall back to the others',
    ),
  ).helpGroup(connectionHeading),
  ...connectionFlags(connectionHeading, ''),
  ...[
    flag('--dial-timeout <duration>', 'Time to reach a server for the first time'),
    flag('--command-timeout <duration>', 'Timeout for each request, including retries'),
    flag(
      '--insecure-skip-tls-verify [boolean]',
      "Use TLS without verifying the server's certificate",
    ),
    flag('--insecure-transport [boolean]', 'With =false, use TLS for endpoints without a scheme'),
    flag('--auth-jwt-token <token>', 'Token to send instead of logging in').hideHelp(),
    flag('--discovery-srv <domain>', 'Domain whose SRV records list the endpoints').hideHelp(),
    flag('--discovery-srv-name <suffix>', 'Suffix of the SRV service name').hideHelp(),
    flag('--insecure-discovery [boolean]', 'Only true is supported').hideHelp(),
    flag('--debug [boolean]', 'Has no effect').hideHelp(),
    flag('--max-request-bytes <number>', 'Has no effect').hideHelp(),
    flag('--max-recv-bytes <number>', 'Has no effect').hideHelp(),
    flag('--keepalive-time <duration>', 'Has no effect').hideHelp(),
    flag('--keepalive-timeout <duration>', 'Has no effect').hideHelp(),
  ].map((option) => option.helpGroup(connectionHeading)),
]

export const allFlag = flag('--all', 'Allow an empty prefix, which selects every key')
export const requiredFlag = repeatable(
  flag(
    '--required <prefix>',
    'A prefix that must have keys, so that the others may be empty; repeatable, or false for none (default: every prefix)',
  ),
)

/** The companions of `--wait`. */
export const waitFlags = [
  flag('--expect <count>', 'With --wait, require at least this many instances (default: 1)'),
  flag('--timeout <duration>', 'With --wait, exit with code 1 after this time (default: 15m)'),
  flag(
    '--undo-on-reject',
    'With --wait, undo a rejected change if it is certainly the bad one, and still exit with code 1',
  ),
]
