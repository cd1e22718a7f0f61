import { createRequire } from 'node:module'
import { Command, CommanderError, Option } from 'commander'
import type { YAMLMap } from 'yaml'
import { messageOf } from '../../base/errors.js'
import { excerpt, quote } from '../../base/quoting.js'
import { etcdApiVersion, metastoreVersion } from '../../base/version.js'
import { type Configuration, resolveConfiguration } from './configuration.js'
import { deprecatedSettings } from './deprecated.js'
import {
  deprecatedFlagWarnings,
  ignoredFlagsWarning,
  isOtherFlag,
  type OtherFlagValues,
  otherFlagNames,
  unsupportedFlagProblems,
  unsupportedProblem,
} from './etcd-flags.js'
import type { Setting } from './setting.js'
import {
  configurationError,
  isSettingName,
  type RawValue,
  type RawValues,
  type SettingName,
  settingNames,
  settings,
  variableOf,
} from './settings.js'

/** The action requested on the command line. */
export type Invocation =
  | {
      readonly kind: 'serve'
      readonly configuration: Configuration
      /** One line for each value that was given and has no effect. */
      readonly warnings: readonly string[]
    }
  | { readonly kind: 'print'; readonly text: string }

export interface InvocationSources {
  /** Arguments, excluding the program name. */
  readonly words: readonly string[]
  readonly environment: Environment
  /** Returns the text of a file. Throws if it cannot be read. */
  readonly readFile: (path: string) => string
}

/**
 * Reads flags, environment variables and the configuration file.
 * @throws MetastoreError `configuration-invalid`, whose message has a line for each error
 */
export function readInvocation(sources: InvocationSources): Invocation {
  const flags = readCommandLine(sources)
  if (flags.help) return { kind: 'print', text: helpText() }
  if (flags.version) return { kind: 'print', text: versionText() }
  const environment = readEnvironment(sources.environment)
  const configFile = flags.configFile ?? environment.configFile
  if (configFile !== undefined) {
    const given = [flags.values, flags.otherFlags, environment.values, environment.otherFlags]
    const origins = given.flatMap((values) => [...values.values()].map(({ origin }) => origin))
    return serveFromFile(configFile, sources, [...origins, ...environment.unrecognized])
  }
  const otherFlags: OtherFlagValues = new Map([...environment.otherFlags, ...flags.otherFlags])
  return {
    kind: 'serve',
    configuration: resolveConfiguration(
      new Map([...environment.values, ...flags.values]),
      unsupportedFlagProblems(otherFlags),
    ),
    warnings: [
      ...environment.unrecognized.map((variable) => `${variable} has no effect: unknown setting`),
      ...ignoredFlagsWarning(otherFlags),
      ...deprecatedFlagWarnings(otherFlags),
    ],
  }
}

/** `replaced` lists the flags and variables that the file overrides. */
function serveFromFile(
  configFile: RawValue,
  { readFile }: InvocationSources,
  replaced: readonly string[],
): Invocation {
  const { values, otherFlags, problems } = readConfigFile(configFile, readFile)
  return {
    kind: 'serve',
    configuration: resolveConfiguration(values, [
      ...problems,
      ...unsupportedFlagProblems(otherFlags),
    ]),
    warnings: [
      ...replaced.map(
        (origin) =>
          `${origin} has no effect: ${configFile.text} overrides all flags and environment variables`,
      ),
      ...ignoredFlagsWarning(otherFlags, configFile.text),
      ...deprecatedFlagWarnings(otherFlags),
    ],
  }
}

function versionText(): string {
  return [
    `etcd Version: ${etcdApiVersion}`,
    `metastore Version: ${metastoreVersion}`,
    `Node Version: ${process.version.slice(1)}`,
  ].join('\n')
}

export interface CommandLine {
  readonly values: RawValues
  readonly otherFlags: OtherFlagValues
  readonly configFile: RawValue | undefined
  readonly version: boolean
  readonly help: boolean
}

/** Flags that are not settings, with their descriptions. */
export const generalFlags = [
  [
    '--config-file <path>',
    'YAML configuration file; if set, other flags and environment variables are ignored',
  ],
  ['--version', 'Print the version and exit'],
  ['-h, --help', 'Print this help and exit'],
] as const

export const deprecatedFlagHelp = 'Has no effect; use --row-cache-bytes'

const footer = `
Every flag can be set as an environment variable: --data-dir is ETCD_DATA_DIR. Flags take precedence
over variables. With --config-file (YAML, with flag names as keys), both are ignored.

Examples:
  metastore
  metastore --name one --data-dir /var/lib/metastore --listen-client-urls http://0.0.0.0:2379
  metastore --engine memory --listen-client-urls http://127.0.0.1:0
  metastore --name a --listen-peer-urls http://10.0.0.1:2380 \\
    --initial-advertise-peer-urls http://10.0.0.1:2380 \\
    --initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380

Topics: metastore topic --help
Backups: metastore snapshot --help
Copy a running etcd or metastore: metastore mirror --help`

/**
 * Parses flags. As in etcd, they can start with one dash or two, and the last value of a repeated
 * flag wins.
 * @throws MetastoreError `configuration-invalid`
 */
function readCommandLine({ words, environment }: InvocationSources): CommandLine {
  const command = describeCommand()
  try {
    command.parse(words.map(withTwoDashes), { from: 'user' })
  } catch (error) {
    throw error instanceof CommanderError ? translate(error) : error
  }
  const stray = command.args[0]
  if (stray !== undefined) {
    // Without `--`, npm consumes the flag names and passes on only their values.
    const isFromNpm = environment.npm_lifecycle_event === 'start'
    const problem = isFromNpm
      ? 'unexpected argument (with npm start, put -- before the flags)'
      : 'unknown command (expected snapshot, mirror or topic)'
    throw configurationError(`${quote(stray)}: ${problem}`)
  }
  const given = command.opts<Record<string, unknown>>()
  const values = new Map<SettingName, RawValue>()
  const otherFlags = new Map<string, RawValue>()
  for (const option of command.options) {
    const name = option.name()
    const value = given[option.attributeName()]
    const text = value === true ? 'true' : value
    if (typeof text !== 'string') continue
    if (isSettingName(name)) values.set(name, { text, origin: `--${name}` })
    else if (isOtherFlag(name)) otherFlags.set(name, { text, origin: `--${name}` })
  }
  const configFile = given.configFile
  return {
    values,
    otherFlags,
    configFile:
      typeof configFile === 'string' && configFile !== ''
        ? { text: configFile, origin: '--config-file' }
        : undefined,
    version: given.version === true,
    help: given.help === true,
  }
}

export function helpText(): string {
  return describeCommand().helpInformation() + footer
}

function describeCommand(): Command {
  const command = new Command('metastore')
    .usage('[flags]')
    .description('Run one member of an etcd-compatible cluster.')
    .helpOption(false)
    .allowExcessArguments(true)
    .exitOverride()
    .configureOutput({ writeOut: () => {}, writeErr: () => {} })
    .configureHelp({ helpWidth: 100 })
  for (const name of settingNames) command.addOption(describeSetting(name))
  for (const name of Object.keys(deprecatedSettings)) {
    command.addOption(new Option(`--${name} <bytes>`, deprecatedFlagHelp).helpGroup('Deprecated:'))
  }
  for (const name of otherFlagNames.withValue) command.addOption(hidden(`--${name} <value>`))
  for (const name of otherFlagNames.switches) command.addOption(hidden(`--${name} [boolean]`))
  for (const [flags, description] of generalFlags) {
    command.addOption(new Option(flags, description).helpGroup('General:'))
  }
  return command
}

function hidden(flags: string): Option {
  return new Option(flags).hideHelp()
}

function describeSetting(name: SettingName): Option {
  const setting: Setting<unknown> = settings[name]
  const byDefault = setting.defaultNote ?? setting.defaultText
  return new Option(
    `--${name} ${setting.placeholder}`,
    `${setting.description} (default: ${byDefault})`,
  ).helpGroup(setting.group)
}

/** Scripts for etcd often write `-data-dir=x`. */
function withTwoDashes(word: string): string {
  const name = /^-([a-z][a-z0-9-]+)(=|$)/.exec(word)?.[1]
  if (name === undefined) return word
  const known = isSettingName(name) || isOtherFlag(name)
  return known || ['config-file', 'version', 'help'].includes(name) ? `-${word}` : word
}

/** Address flags that users may know from other servers. */
const addressFlags: ReadonlySet<string> = new Set(['--port', '-p', '--host'])

function translate(error: CommanderError): Error {
  const [named, suggestion] = error.message.replace(/^error: /, '').split('\n')
  const word = /'(-[^' ]*)/.exec(named ?? '')?.[1]
  const flag = word?.replace(/=.*$/s, '')
  if (error.code === 'commander.unknownOption' && flag !== undefined) {
    if (isOtherFlag(flag.replace(/^-+/, ''))) return configurationError(unsupportedProblem(flag))
    const ofCommander = suggestion === undefined ? '' : ` ${suggestion.toLowerCase()}`
    const hint = addressFlags.has(flag)
      ? ' (to set the address, use --listen-client-urls http://localhost:2379)'
      : ofCommander
    return configurationError(`${excerpt(flag)}: unknown flag${hint}`, error)
  }
  if (error.code === 'commander.optionMissingArgument' && flag !== undefined) {
    return configurationError(`${excerpt(flag)}: requires a value`, error)
  }
  return configurationError(named ?? error.message, error)
}

export type Environment = Readonly<Record<string, string | undefined>>

export interface EnvironmentValues {
  readonly values: RawValues
  readonly otherFlags: OtherFlagValues
  readonly configFile: RawValue | undefined
  /** `ETCD_*` variables that match no setting. */
  readonly unrecognized: readonly string[]
}

/** Reads `ETCD_*` variables. Empty ones are treated as unset. */
function readEnvironment(environment: Environment): EnvironmentValues {
  const values = new Map<SettingName, RawValue>()
  for (const name of settingNames) {
    const text = environment[variableOf(name)] ?? ''
    if (text !== '') values.set(name, { text, origin: variableOf(name) })
  }
  const fileVariable = variableOf('config-file')
  const file = environment[fileVariable] ?? ''
  const known = new Set([...settingNames.map(variableOf), fileVariable])
  const otherFlags = new Map<string, RawValue>()
  const unrecognized: string[] = []
  for (const [variable, text = ''] of Object.entries(environment).sort()) {
    if (!variable.startsWith('ETCD_') || known.has(variable) || text === '') continue
    const flagName = variable.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-')
    if (isOtherFlag(flagName)) otherFlags.set(flagName, { text, origin: variable })
    else unrecognized.push(variable)
  }
  return {
    values,
    otherFlags,
    configFile: file === '' ? undefined : { text: file, origin: fileVariable },
    unrecognized,
  }
}

/** Loaded lazily because most starts have no file, and loading takes 40 ms of CPU time. */
const yaml = () => createRequire(import.meta.url)('yaml') as typeof import('yaml')

export interface FileValues {
  readonly values: RawValues
  readonly otherFlags: OtherFlagValues
  /** One line for each unknown key or invalid value. */
  readonly problems: readonly string[]
}

/** Nested sections, each with a function that maps its keys to flag names. */
const sections: Readonly<Record<string, (key: string) => string>> = {
  'client-transport-security': (key) => (key.startsWith('allowed-') ? `client-cert-${key}` : key),
  'peer-transport-security': (key) =>
    key.startsWith('allowed-') ? `peer-cert-${key}` : `peer-${key}`,
  'socket-options': (key) => `socket-${key}`,
}

/**
 * Reads a YAML file whose keys are flag names. Keys without a value are treated as unset.
 * @throws MetastoreError `configuration-invalid` if the file is unreadable or not a YAML map
 */
function readConfigFile(file: RawValue, readFile: (path: string) => string): FileValues {
  const path = file.text
  const label = `${file.origin} ${path}`
  const { isMap, parseDocument } = yaml()
  const document = parseDocument(textOf(file, readFile))
  if (document.errors.length > 0) {
    const problems = document.errors.map(
      ({ message }) => `${label}: invalid YAML: ${message.split('\n')[0]?.replace(/:$/, '')}`,
    )
    throw configurationError(problems.join('\n'), document.errors[0])
  }
  const reading = new FileReading(path)
  if (isMap(document.contents)) reading.addAll(document.contents)
  else if (document.contents !== null) {
    throw configurationError(`${label}: must contain settings of the form "name: value"`)
  }
  return reading
}

class FileReading implements FileValues {
  readonly values = new Map<SettingName, RawValue>()
  readonly otherFlags = new Map<string, RawValue>()
  readonly problems: string[] = []
  readonly #path: string

  constructor(path: string) {
    this.#path = path
  }

  addAll(map: YAMLMap): void {
    for (const { key, value } of map.items) {
      const name = yaml().isScalar(key) ? String(key.value) : ''
      const flagOf = Object.hasOwn(sections, name) ? sections[name] : undefined
      if (flagOf === undefined) this.#add(name, name, value)
      else if (yaml().isMap(value)) this.#addSection(name, value, flagOf)
      else if (textOfNode(value) !== undefined) {
        this.problems.push(`${name} in ${this.#path}: must be a map of settings`)
      }
    }
  }

  #addSection(section: string, map: YAMLMap, flagOf: (key: string) => string): void {
    for (const { key, value } of map.items) {
      const name = yaml().isScalar(key) ? String(key.value) : ''
      this.#add(`${section}.${name}`, flagOf(name), value)
    }
  }

  /** `label` is the key's path in the file, and `flag` is the equivalent flag. */
  #add(label: string, flag: string, node: unknown): void {
    const origin = `${label} in ${this.#path}`
    if (isSettingName(flag)) {
      const text = textOfNode(node, settings[flag].isList)
      if (text === null) this.problems.push(`${origin}: must be a single value`)
      else if (text !== undefined) {
        this.values.set(flag, { text: withUnit(settings[flag], text), origin })
      }
    } else if (isOtherFlag(flag)) {
      const text = textOfNode(node, true)
      if (text !== undefined) this.otherFlags.set(flag, { text: text ?? 'a map', origin })
    } else this.problems.push(`${origin}: unknown setting`)
  }
}

function textOf(file: RawValue, readFile: (path: string) => string): string {
  try {
    return readFile(file.text)
  } catch (error) {
    throw configurationError(
      `${file.origin} ${file.text}: cannot be read: ${messageOf(error)}`,
      error,
    )
  }
}

/**
 * Returns the source text, so that `007` is preserved. Returns undefined if the key has no value,
 * and null if the value is not a scalar. With `isList`, a sequence is joined with commas.
 */
function textOfNode(node: unknown, isList = false): string | undefined | null {
  if (node === null || node === undefined) return undefined
  const { isScalar, isSeq } = yaml()
  if (isScalar(node)) return node.value === null ? undefined : (node.source ?? String(node.value))
  if (!isList || !isSeq(node)) return null
  return node.items.map((item) => textOfNode(item) ?? '').join(',')
}

function withUnit(setting: Setting<unknown>, text: string): string {
  return setting.fileNumberUnit !== undefined && /^[0-9]+$/.test(text)
    ? text + setting.fileNumberUnit
    : text
}
