import { Command, CommanderError, Option } from 'commander'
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
import { type CommandDefinition, clientFlags, type ParsedCommand } from './command-definition.js'
import { completionScript } from './completion.js'
import {
  etcdctlAdvice,
  etcdctlPasswordFlags,
  fromEtcdctlSyntax,
  outputFlags,
} from './etcdctl-syntax.js'
import { valueOfFlag } from './flag.js'
import { fromGoSyntax } from './go-flags.js'
import { groupFlag, mainHelp, overview, serverCommand } from './help.js'
import { serverFlags } from './server-flags.js'
import { commandSections, definitionsOf, type Subcommand, subcommands } from './subcommands.js'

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
  const root = newCommand('metastore')
    .usage('[flags]')
    .description('The server runs one member of an etcd-compatible cluster, and takes these flags.')
    .helpOption(false)
    .enablePositionalOptions()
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
    root.addCommand(subcommandOf(definition, isNeeded))
  }
  return root
}

/** Returns the command and all its descendants. */
export function allCommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(allCommands)]
}

function newCommand(name: string): Command {
  return new Command(name)
    .allowExcessArguments()
    .helpCommand(false)
    .configureOutput({ writeOut: () => {}, writeErr: () => {} })
    .configureHelp({ helpWidth: 100, subcommandTerm: (each) => `${each.name()} ${each.usage()}` })
}

function subcommandOf(definition: CommandDefinition, isNeeded = true): Command {
  const { name, summary, details, operands = [], flags = [], commands = [] } = definition
  const syntax = commands.length > 0 ? ['<command>'] : operands.map(([operand]) => operand)
  const command = newCommand(name)
    .usage([...syntax, '[flags]'].join(' '))
    .summary(summary)
    .description(details === undefined ? `${summary}.` : `${summary}.\n\n${details}`)
    .helpOption('-h, --help', 'Print this help and exit')
  if (!isNeeded) return command
  for (const [operand, description] of operands) command.argument(operand, description)
  // A group parses the flags of all its commands, so that they can precede the command's name.
  const options = [...flags, ...commands.flatMap((each) => each.flags ?? [])]
  const distinct = new Map<string | undefined, Option>()
  for (const option of options) {
    // A command's own flag takes precedence over a hidden etcdctl flag of the same name.
    if (!option.hidden || distinct.get(option.long)?.hidden !== false)
      distinct.set(option.long, option)
  }
  for (const option of distinct.values()) command.addOption(groupFlag(option, commands))
  for (const each of commands) command.addCommand(subcommandOf(each))
  return command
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
  const { command, isHelp } = parse(root, words)
  if (isHelp) return printHelp(command)
  if (command !== root) {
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

function misplacedError(command: string): Error {
  return configurationError(`${quote(command)}: a command must be the first argument`)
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

/** Returns the command that the words select. */
function parse(root: Command, words: readonly string[]): { command: Command; isHelp: boolean } {
  let command = root
  for (const each of allCommands(root)) {
    each.exitOverride().action(() => {})
    each.hook('preSubcommand', (parent, child) => {
      // Server flags before a subcommand would be silently ignored.
      if (parent === root && words[0] !== child.name()) throw misplacedError(child.name())
      command = child
    })
  }
  try {
    root.parse(fromGoSyntax(words, root), { from: 'user' })
    return { command, isHelp: false }
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    if (error.code === 'commander.helpDisplayed') return { command, isHelp: true }
    throw configurationError(problemOf(error, command), error)
  }
}

function readSubcommand(command: Command, words: readonly string[]): Invocation {
  const path = pathOf(command)
  const name = path.join(' ')
  const fail = (problem: string) => configurationError(`${name}: ${problem}`)
  const { args: operands, registeredArguments: expected } = command
  if (command.commands.length > 0) {
    if (operands[0] === undefined) return printHelp(command)
    const names = command.commands.map((each) => each.name())
    const problem = etcdctlAdvice(`${name} ${operands[0]}`) ?? unknownCommand(operands[0], names)
    throw configurationError(`${name} ${excerpt(redactUrl(operands[0]))}: ${problem}`)
  }
  const definition = definitionsOf(path).at(-1)
  for (const [index, [, description, rule]] of (definition?.operands ?? []).entries()) {
    if (rule === 'not-empty' && operands[index] === '') {
      throw fail(`missing ${description.toLowerCase()}`)
    }
  }
  // Without `--`, an argument of the program could be taken for one of our flags.
  if (path[0] === 'run' && operands.length >= words.length - beforeTerminator(words).length) {
    throw fail(`put -- before ${quote(operands[0] ?? '')}`)
  }
  const [stray] = expected.at(-1)?.variadic ? [] : operands.slice(expected.length)
  if (stray !== undefined) throw fail(`unexpected argument ${excerpt(redactUrl(stray)) || '""'}`)
  const parser = (path.length > 1 && command.parent) || command
  for (const given of givenFlagsOf(parser).keys()) {
    if (optionOf(command, `--${given}`) !== undefined) continue
    throw fail(`unexpected argument --${given}; see "metastore help ${name}"`)
  }
  if (!takesServerFlags(command)) rejectFlagsAsValues(parser, beforeTerminator(words))
  const flags = Object.fromEntries(
    command.options.map((option) => [
      option.name(),
      valueOfFlag(option, parser.getOptionValue(option.attributeName())),
    ]),
  )
  // The type and these values come from the same definition.
  return { kind: 'subcommand', name, operands, flags } as ParsedCommand<unknown> as Subcommand
}

/** Commander would read `--prefix --overwrite` as a prefix, but the value was probably forgotten. */
function rejectFlagsAsValues(command: Command, words: readonly string[]): void {
  for (const [index, word] of words.entries()) {
    if (optionOf(command, word)?.required && /^-./s.test(words[index + 1] ?? '--')) {
      throw configurationError(
        `${word}: requires a value (use ${word}=VALUE if it starts with a dash)`,
      )
    }
  }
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

function givenFlagsOf(command: Command): Map<string, string> {
  const flags = new Map<string, string>()
  for (const option of command.options) {
    const value: unknown = command.getOptionValue(option.attributeName())
    if (value !== undefined) flags.set(option.name(), String(value))
  }
  return flags
}

function optionOf(command: Command, flag: string): Option | undefined {
  return command.options.find(({ long }) => long === flag)
}

function takesServerFlags(command: Command): boolean {
  return optionOf(command, '--config-file') !== undefined
}

function pathOf(command: Command): string[] {
  return command.parent === null ? [] : [...pathOf(command.parent), command.name()]
}

function beforeTerminator(words: readonly string[]): readonly string[] {
  return words.includes('--') ? words.slice(0, words.indexOf('--')) : words
}

/** Address flags that users may know from other servers. */
const addressFlags: ReadonlySet<string> = new Set(['--port', '-p', '--host'])

function problemOf({ code, message }: CommanderError, command: Command): string {
  if (code === 'commander.missingArgument') {
    const operand = command.registeredArguments[0]?.description.toLowerCase()
    return `${pathOf(command).join(' ')}: missing ${operand}`
  }
  const [named = message, nearest] = message.replace(/^error: /, '').split('\n')
  const flag = /'(-[^' =]*)/.exec(named)?.[1]
  if (flag === undefined) return named
  if (code === 'commander.optionMissingArgument') return `${excerpt(flag)}: requires a value`
  if (optionOf(command, flag)?.isBoolean()) return `${flag}: does not take a value`
  if (takesServerFlags(command) && addressFlags.has(flag)) {
    return `${flag}: unknown flag (to set the address, use --listen-client-urls http://localhost:2379)`
  }
  if (etcdctlPasswordFlags.includes(flag) && optionOf(command, '--cert-only')) {
    return `${flag}: unknown flag (use --password-stdin, or --cert-only for no password)`
  }
  if (outputFlags.includes(flag) && optionOf(command, '--json')) {
    return `${flag}: unknown flag (did you mean --json?)`
  }
  if (command.parent === null && clientFlags.some(({ long }) => long === flag)) {
    return `${flag}: unknown flag for the server (did you mean to add a command, such as get or status?)`
  }
  if (nearest === undefined && command.name() === 'run') {
    return `${excerpt(flag)}: unknown flag (put -- before the program and its arguments)`
  }
  const hint = nearest === undefined ? '' : ` ${nearest.toLowerCase()}`
  return `${excerpt(flag)}: unknown flag${hint}`
}
