import { Option } from 'commander'
import type { CommandProcess } from '../serve/serve.js'

/** A parsed subcommand, such as `topic create orders --partitions 3`. */
export interface Subcommand {
  readonly kind: 'subcommand'
  /** The command's words, such as `['topic', 'create']`. */
  readonly path: readonly string[]
  readonly operands: readonly string[]
  /** Values by flag name. A flag without a value has `true`. */
  readonly flags: ReadonlyMap<string, string>
}

/**
 * Runs a command, and resolves with its exit code or with nothing for 0. An error is printed and
 * gives exit code 1, or 2 if it is `configuration-invalid`.
 */
type Handler = (command: Subcommand, process: CommandProcess) => Promise<number> | Promise<void>

export type Operand = readonly [syntax: string, description: string, rule?: 'not-empty']

/** Defines a command for parsing, running, the help and the flag reference. */
export interface CommandDefinition {
  readonly name: string
  readonly summary: string
  /** Follows the summary in the command's own help. */
  readonly details?: string
  readonly operands?: readonly Operand[]
  readonly flags?: readonly Option[]
  readonly commands?: readonly CommandDefinition[]
  /**
   * Whether the commands of this group ignore each other's flags and an empty extra operand, so
   * that a script can pass the same arguments to all of them.
   */
  readonly sharesArguments?: boolean
  /** Imports the handler, so that only the selected command's code is loaded. Defaults to the group's. */
  readonly load?: () => Promise<Handler>
}

export const flag = (syntax: string, description: string) => new Option(syntax, description)

const choices = new WeakMap<Option, readonly string[]>()

/** Declares the values that the shell completes. The command's handler validates the value. */
export function withChoices(option: Option, values: readonly string[]): Option {
  choices.set(option, values)
  return option
}

export const choicesOf = (option: Option): readonly string[] => choices.get(option) ?? []

export const prefixFlag = flag('--prefix', 'Select all keys that start with the given key')
export const ignoredPrefixFlag = flag('--prefix', 'Has no effect').hideHelp()
export const jsonFlag = flag('--json', 'Print JSON; binary data is in keyBase64 and valueBase64')
export const resultJsonFlag = flag('--json', 'Print the result as JSON')
export const showSecretsFlag = flag(
  '--show-secrets',
  'Do not mask passwords, tokens and private keys on a terminal',
)
export const reasonFlag = flag('--reason <text>', 'Reason to record in the history; at most 1 KiB')
export const atFlag = flag(
  '--at <time>',
  'Read as of this time, such as 15m (ago), 2026-03-01T14:30 or a revision',
)

/** Returns etcdctl's credential flags with an optional prefix, such as `from-`. */
export function connectionFlags(heading: string, prefix = ''): Option[] {
  return [
    flag(`--${prefix}cacert <path>`, 'CA certificates (PEM) for verifying the server'),
    flag(`--${prefix}cert <path>`, 'Client certificate (PEM)'),
    flag(`--${prefix}key <path>`, 'Private key (PEM) of the client certificate'),
    flag(`--${prefix}user <name:password>`, 'Credentials, if authentication is enabled'),
    flag(`--${prefix}password <password>`, `Password, if --${prefix}user has only a name`),
  ].map((option) => option.helpGroup(heading))
}

const connection = 'Connection (also read from variables such as ETCDCTL_ENDPOINTS):'

/** The flags of every command that connects to one cluster. */
export const clientFlags: readonly Option[] = [
  flag('--endpoints <urls>', 'Cluster endpoints (default: 127.0.0.1:2379)')
    // Repeated flags add up. The last is tried first, for scripts that use it as an override.
    .argParser((value, earlier?: string) => (earlier ? `${value},${earlier}` : value))
    .helpGroup(connection),
  ...connectionFlags(connection),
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
  ].map((option) => option.helpGroup(connection)),
]
