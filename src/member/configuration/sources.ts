import { createRequire } from 'node:module'
import type { YAMLMap } from 'yaml'
import { configurationError, messageOf } from '../../base/errors.js'
import { type Configuration, resolveConfiguration } from './configuration.js'
import {
  deprecatedFlagWarnings,
  ignoredFlagsWarning,
  isOtherFlag,
  type OtherFlagValues,
  unsupportedFlagProblems,
} from './etcd-flags.js'
import type { Setting } from './setting.js'
import {
  isSettingName,
  type RawValue,
  type RawValues,
  type SettingName,
  settingNames,
  settings,
  variableOf,
} from './settings.js'

export interface ServerSetup {
  readonly configuration: Configuration
  /** One line for each value that was given and has no effect. */
  readonly warnings: readonly string[]
}

export interface ConfigurationSources {
  /** Values from the command line, by flag name. */
  readonly flags: ReadonlyMap<string, string>
  readonly environment: Environment
  /** Returns the text of a file. Throws if it cannot be read. */
  readonly readFile: (path: string) => string
}

/**
 * Reads flags, environment variables and the configuration file.
 * @throws MetastoreError `configuration-invalid`, whose message has a line for each error
 */
export function readConfiguration(sources: ConfigurationSources): ServerSetup {
  const flags = readFlags(sources.flags)
  const environment = readEnvironment(sources.environment)
  const configFile = flags.configFile ?? environment.configFile
  if (configFile !== undefined) {
    const given = [flags.values, flags.otherFlags, environment.values, environment.otherFlags]
    const origins = given.flatMap((values) => [...values.values()].map(({ origin }) => origin))
    return readFromFile(configFile, sources, [...origins, ...environment.unrecognized])
  }
  const otherFlags: OtherFlagValues = new Map([...environment.otherFlags, ...flags.otherFlags])
  return {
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
function readFromFile(
  configFile: RawValue,
  { readFile }: ConfigurationSources,
  replaced: readonly string[],
): ServerSetup {
  const { values, otherFlags, problems } = readConfigFile(configFile, readFile)
  return {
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

interface GivenValues {
  readonly values: RawValues
  readonly otherFlags: OtherFlagValues
  readonly configFile: RawValue | undefined
}

function readFlags(flags: ReadonlyMap<string, string>): GivenValues {
  const values = new Map<SettingName, RawValue>()
  const otherFlags = new Map<string, RawValue>()
  for (const [name, text] of flags) {
    if (isSettingName(name)) values.set(name, { text, origin: `--${name}` })
    else if (isOtherFlag(name)) otherFlags.set(name, { text, origin: `--${name}` })
  }
  const file = flags.get('config-file')
  const configFile = file ? { text: file, origin: '--config-file' } : undefined
  return { values, otherFlags, configFile }
}

export type Environment = Readonly<Record<string, string | undefined>>

interface EnvironmentValues extends GivenValues {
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
