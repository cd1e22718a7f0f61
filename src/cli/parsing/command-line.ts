import { type Command, Option } from 'commander'
import { excerpt, quote } from '../../base/encoding/quoting.js'
import { suggestion } from '../../base/encoding/suggestion.js'
import { configurationError } from '../../base/errors/errors.js'
import { redactUrl } from '../../base/network/redact-url.js'
import { etcdApiVersion, metastoreVersion } from '../../base/version.js'
import {
  type ConfigurationSources,
  obsoleteFlagNames,
  readConfiguration,
  type ServerSetup,
} from '../../member/configuration/index.js'
import { givenFlagsOf, pathOf, rootCommand, subcommandOf } from './command-tree.js'
import { completionScript } from './completion.js'
import { etcdctlAdvice, fromEtcdctlSyntax } from './etcdctl-syntax.js'
import { fromGoSyntax } from './go-flags.js'
import { mainHelp, overview, serverCommand } from './help.js'
import { parse, readSubcommand } from './read-subcommand.js'
import { serverFlags, withServerFlags } from './server-flags.js'
import { commandSections, definitionsOf, type Subcommand, subcommands } from './subcommands.js'
import { misplacedError } from './usage-errors.js'

/** The action requested on the command line. */
export type Invocation =
  | ({ readonly kind: 'serve' } & ServerSetup)
  | { readonly kind: 'print'; readonly text: string }
  | Subcommand

export interface InvocationSources extends Omit<ConfigurationSources, 'flags'> {
  /** Arguments, excluding the program name. */
  readonly words: readonly string[]
}

/**
 * Builds the tree of commands, whose root runs the server. Given the first argument, it omits the
 * flags and children of the commands that cannot be selected, which shortens startup.
 */
export function commandTree(firstWord?: string): Command {
  const root = rootCommand()
    .usage('[flags]')
    .description('The server runs one member of an etcd-compatible cluster, and takes these flags.')
  for (const option of serverFlags) root.addOption(option)
  for (const name of obsoleteFlagNames) root.addOption(new Option(`--${name} [value]`).hideHelp())
  root.addOption(
    new Option(
      '--port <number>',
      'Short for --listen-client-urls http://localhost:<number>',
    ).helpGroup('General:'),
  )
  root.addOption(
    new Option('--version', 'Print the version and exit; also -v, as the only argument').helpGroup(
      'General:',
    ),
  )
  root.addOption(new Option('-h, --help', 'Print this help and exit').helpGroup('General:'))
  for (const definition of subcommands) {
    const isNeeded = firstWord === undefined || firstWord === definition.name
    root.addCommand(subcommandOf(isNeeded ? withServerFlags(definition) : definition, isNeeded))
  }
  return root
}

/**
 * Parses the command line and, for the server, reads its configuration. The last value of a
 * repeated flag wins, unless it is declared as repeatable.
 * @throws MetastoreError `configuration-invalid`, whose message has a line for each error
 */
export function readInvocation(sources: InvocationSources): Invocation {
  const { environment, readFile } = sources
  // Among the server's flags, -v is an obsolete etcd flag that has no effect.
  if (sources.words.length === 1 && sources.words[0] === '-v') {
    return { kind: 'print', text: versionText() }
  }
  const words = withoutServerCommand(fromEtcdctlSyntax(sources.words))
  const [first = '-'] = words
  // Checked first, because the flags of a misspelled command are unknown too.
  if (!first.startsWith('-') && definitionsOf([first]).length === 0) {
    throw strayError(first, environment)
  }
  const root = commandTree(first)
  const { command, isHelp } = parse(root, fromGoSyntax(words, root))
  if (isHelp) return printHelp(command)
  if (command !== root) {
    if (command.commands.length > 0) return readGroup(command)
    const invocation = readSubcommand(command, words)
    if (first === 'version')
      return { kind: 'print', text: versionText(command.getOptionValue('json') === true) }
    if (first === 'completion') {
      return { kind: 'print', text: completionScript(command.args[0] ?? '', commandTree()) }
    }
    if (first !== 'help') return invocation
    if (command.args.length === 0) return { kind: 'print', text: overview(commandSections) }
    const topic = command.args[0] === serverCommand ? [] : command.args
    return readInvocation({ environment, readFile, words: [...topic, '--help'] })
  }
  const stray = root.args[0] ?? swallowedCommand(root)
  if (stray !== undefined && root.getOptionValue('config') !== undefined) {
    throw configurationError('--config: unknown flag (did you mean --config-file?)')
  }
  if (stray !== undefined) throw strayError(stray, environment)
  const flags = givenFlagsOf(root)
  if (flags.has('help')) return { kind: 'print', text: mainHelp(commandSections, root) }
  if (flags.has('version')) return { kind: 'print', text: versionText() }
  return {
    kind: 'serve',
    ...readConfiguration({ flags: expandPort(flags), environment, readFile }),
  }
}

function withoutServerCommand(words: readonly string[]): readonly string[] {
  const [first, second = '-'] = words
  if (first !== serverCommand) return words
  if (second.startsWith('-')) return words.slice(1)
  throw configurationError(`${serverCommand}: unexpected argument ${quote(redactUrl(second))}`)
}

function isCommand(word: string): boolean {
  return word === serverCommand || definitionsOf([word]).length > 0
}

/** Returns a command that a boolean flag took as its value, which must not start a server. */
function swallowedCommand(root: Command): string | undefined {
  return root.options
    .filter(({ optional }) => optional)
    .map((option) => String(root.getOptionValue(option.attributeName())))
    .find((word) => etcdctlAdvice(word) !== undefined || isCommand(word))
}

function strayError(word: string, environment: InvocationSources['environment']): Error {
  if (isCommand(word)) return misplacedError(word)
  // Without `--`, npm consumes the flag names and passes on only their values.
  const problem =
    environment.npm_lifecycle_event === 'start'
      ? 'unexpected argument (with npm start, put -- before the flags)'
      : (etcdctlAdvice(word) ??
        unknownCommand(word, [...subcommands.map(({ name }) => name), serverCommand]))
  return configurationError(`${quote(redactUrl(word))}: ${problem}`)
}

/** What other tools call our commands. */
const synonyms: Readonly<Record<string, readonly string[]>> = {
  put: ['set'],
  del: ['delete', 'remove', 'rm'],
  ls: ['list', 'keys'],
  history: ['log', 'blame'],
  undo: ['revert'],
  status: ['health'],
  serve: ['start'],
  list: ['ls'],
  delete: ['del', 'rm'],
  remove: ['delete', 'del', 'rm'],
}

function unknownCommand(word: string, names: readonly string[]): string {
  const meant = names.find((name) => synonyms[name]?.includes(word)) ?? word
  return `unknown command${suggestion(meant, names) || ` (expected one of ${names.join(', ')})`}`
}

/** `--port` is not a setting, because Kubernetes sets `ETCD_PORT` for a service named etcd. */
function expandPort(flags: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const port = flags.get('port')
  if (port === undefined) return flags
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535) {
    throw configurationError(`--port: must be an integer from 0 to 65535, not ${quote(port)}`)
  }
  if (flags.has('listen-client-urls')) {
    throw configurationError('--port: cannot be combined with --listen-client-urls')
  }
  return new Map(flags).set('listen-client-urls', `http://localhost:${Number(port)}`)
}

/** Handles a group, such as `topic`, that none of its commands follows. */
function readGroup(group: Command): Invocation {
  const [word] = group.args
  if (word === undefined) return printHelp(group)
  const name = pathOf(group).join(' ')
  const names = group.commands.map((each) => each.name())
  const problem = etcdctlAdvice(`${name} ${word}`) ?? unknownCommand(word, names)
  throw configurationError(`${name} ${excerpt(redactUrl(word))}: ${problem}`)
}

function printHelp(command: Command): Invocation {
  return { kind: 'print', text: command.helpInformation().trimEnd() }
}

function versionText(isJson = false): string {
  const nodeVersion = process.version.slice(1)
  if (isJson) return JSON.stringify({ etcdVersion: etcdApiVersion, metastoreVersion, nodeVersion })
  return [
    `etcd Version: ${etcdApiVersion}`,
    `metastore Version: ${metastoreVersion}`,
    `Node Version: ${nodeVersion}`,
  ].join('\n')
}
