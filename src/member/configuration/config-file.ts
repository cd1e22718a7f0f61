// Maps the keys and values of etcd's configuration file to flags.

import { dirname } from 'node:path'
import { types } from 'node:util'
import { readTextFile } from '../../base/disk/text-file.js'
import { parseGoInteger } from '../../base/encoding/go-syntax.js'
import { nearestName, suggestion } from '../../base/encoding/suggestion.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import { isIgnored, isSwitch, knownFlagNames } from './etcd-flags.js'
import { resolvePaths } from './file-paths.js'
import { isAmbiguousInteger, octalWarning } from './leading-zeros.js'
import { type GivenValues, presentName } from './old-names.js'
import type { Setting } from './settings/setting.js'
import { isSettingName, type RawValue, settings } from './settings/settings.js'
import { booleanValue, readValue } from './syntax/values.js'
import { parseYaml, shownKey, type YamlMap, type YamlValue } from './syntax/yaml-document.js'
import { isProtective, type UnusedValue } from './unused-settings.js'

const maxFileBytes = 256 * 1024
const maxWarnings = 50

export interface FileValues {
  readonly values: GivenValues
  /** The origins of the keys without a value, by flag name. They count as unset. */
  readonly empty: ReadonlyMap<string, string>
  /** One line for each value of the wrong shape. */
  readonly problems: readonly string[]
  /** One line for each unknown or repeated key. */
  readonly warnings: readonly string[]
  /** The warnings about unknown keys. */
  readonly unknown: readonly string[]
  /** The unknown keys that were apparently meant to protect the data. */
  readonly misspelled: readonly UnusedValue[]
  /** Whether flags and variables apply on top of the file. */
  readonly allowsOverrides: boolean
}

/** Keys that are no settings, but say how the file is used. */
const fileOptions = ['paths-relative-to-file', 'flags-override-file'] as const

/** Maps each key to its flag or to a nested section. */
type Section = ReadonlyMap<string, string | Section>

/** Any flag that starts with `prefix` can be written in the section, without the prefix. */
function securitySection(prefix: string, certificatePrefix: string): Section {
  const flags = knownFlagNames.filter((name) => name.startsWith(prefix))
  return new Map([
    ...flags.map((name) => [name.slice(prefix.length), name] as const),
    ['allowed-cn', `${certificatePrefix}allowed-cn`],
    ['allowed-hostname', `${certificatePrefix}allowed-hostname`],
    ['skip-client-san-verification', 'peer-skip-client-san-verification'],
  ])
}

const topLevel: Section = new Map<string, string | Section>([
  ...[...knownFlagNames, ...fileOptions].map((name) => [name, name] as const),
  ['client-transport-security', securitySection('', 'client-cert-')],
  ['peer-transport-security', securitySection('peer-', 'peer-cert-')],
  [
    'socket-options',
    new Map(['reuse-address', 'reuse-port'].map((key) => [key, `socket-${key}`] as const)),
  ],
  [
    'discovery-config',
    new Map<string, string | Section>([
      ['token', 'discovery-token'],
      ['client', new Map([['endpoints', 'discovery-endpoints']])],
    ]),
  ],
])

/** Whether a file can have this key, given in lower case after the names of its sections. */
export function isFileKey(path: readonly string[]): boolean {
  let found: string | Section | undefined = topLevel
  for (const key of path) found = typeof found === 'object' ? found.get(key) : undefined
  return found !== undefined
}

/** Reads a configuration file from disk. */
export function readConfigText(path: string): string {
  return readTextFile(path, maxFileBytes)
}

/**
 * Reads a YAML or JSON file. As in etcd, keys are case-insensitive, and unknown ones are skipped.
 * @throws MetastoreError `configuration-invalid` if the file is unreadable or is not a
 * configuration file
 */
export function readConfigFile(file: RawValue, readFile: (path: string) => string): FileValues {
  const fail = (problem: string, cause?: unknown) =>
    configurationError(`${file.origin} ${file.text}: ${problem}`, cause)
  const attempt = <T>(prefix: string, step: () => T): T => {
    try {
      return step()
    } catch (error) {
      throw fail(prefix + messageOf(error), error)
    }
  }
  const text = attempt('cannot be read: ', () => readFile(file.text))
  const { contents, warnings } = attempt('', () => parseYaml(text))
  if (contents !== null && !isMap(contents)) {
    throw fail('must contain settings of the form "name: value"')
  }
  const reading = new FileReading(file.text)
  for (const warning of warnings) reading.warn(() => `${file.text}: ${warning}`)
  if (contents !== null && contents.size > 0) {
    const names = [...contents.keys()].map(nameOf)
    // Probably another program's file, or settings nested under a key such as `etcd`.
    if (!names.some((name) => topLevel.has(name.toLowerCase()))) {
      const [first = ''] = names
      const hint = suggestion(first, topLevel.keys())
      throw fail(`contains no known setting; its first key is ${shownKey(first)}${hint}`)
    }
    reading.add(contents, topLevel, '')
  } else reading.warn(() => `${file.text} is empty, so all settings have their defaults`)
  const isRelative = reading.takeOption('paths-relative-to-file')
  const allowsOverrides = reading.takeOption('flags-override-file')
  const values = isRelative ? resolvePaths(reading.values, dirname(file.text)) : reading.values
  const { empty, problems, misspelled, unknown } = reading
  return {
    values,
    empty,
    problems,
    misspelled,
    unknown,
    warnings: reading.warnings,
    allowsOverrides,
  }
}

class FileReading {
  readonly values = new Map<string, RawValue>()
  readonly empty = new Map<string, string>()
  readonly problems: string[] = []
  readonly warnings: string[] = []
  readonly unknown: string[] = []
  readonly misspelled: UnusedValue[] = []
  readonly #path: string

  constructor(path: string) {
    this.#path = path
  }

  warn(message: () => string): void {
    const { warnings } = this
    if (warnings.length < maxWarnings) warnings.push(message())
    else warnings[maxWarnings] = `${this.#path}: further warnings are omitted`
  }

  /** Returns the option's value, and removes it from the settings. */
  takeOption(name: (typeof fileOptions)[number]): boolean {
    const given = this.values.get(name)
    if (given === undefined) return false
    this.values.delete(name)
    const read = readValue(booleanValue(), yamlBoolean(given.text) ?? given.text)
    if ('problem' in read) this.problems.push(`${given.origin}: ${read.problem}`)
    return 'value' in read && read.value
  }

  /** `parent` is the path of the section, with a trailing dot. */
  add(map: YamlMap, section: Section, parent: string): void {
    for (const [key, value] of map) {
      const name = nameOf(key)
      const lowerCase = name.toLowerCase()
      const origin = `${parent}${shownKey(name)} in ${this.#path}`
      const target = section.get(lowerCase)
      if (target === undefined) this.#addUnknown(lowerCase, value, origin, section)
      else if (name !== lowerCase && map.has(lowerCase)) {
        this.warn(() => `${origin} has no effect: ${lowerCase} is also set`)
      } else if (typeof target === 'string') this.#addValue(target, value, origin, parent !== '')
      else if (isMap(value)) this.add(value, target, `${parent}${name}.`)
      else if (value !== null) this.problems.push(`${origin}: must be a map of settings`)
    }
  }

  #addUnknown(key: string, value: YamlValue, origin: string, section: Section): void {
    const meant = meantKey(key, section)
    const unknown = `unknown setting${meant === undefined ? '' : ` (did you mean ${meant}?)`}`
    const warning = `${origin} has no effect: ${unknown}`
    if (this.warnings.length < maxWarnings) this.unknown.push(warning)
    this.warn(() => warning)
    const target = section.get(meant ?? key)
    const name = typeof target === 'string' ? target : (meant ?? key)
    if (value === null || !isProtective(name) || this.misspelled.length === maxWarnings) return
    // A list or a map never counts as the value in use.
    const written = typeof value === 'string' ? value : '?'
    const text = isSettingName(name) ? inFlagSyntax(settings[name], written) : written
    this.misspelled.push({ name, text, problem: `${origin}: ${unknown}` })
  }

  #addValue(flag: string, value: YamlValue, origin: string, isNested: boolean): void {
    const name = presentName(flag)
    const setting: Setting<unknown> | undefined = isSettingName(name) ? settings[name] : undefined
    const isList = Array.isArray(value) && (setting === undefined || setting.isList === true)
    const items: readonly YamlValue[] = isList ? value : [value]
    if (items.some((item) => item !== null && typeof item !== 'string')) {
      const problem = `must be ${isList ? 'a list of values' : 'a single value'}`
      if (isIgnored(name)) this.warn(() => `${origin} has no effect: ${problem}`)
      else this.problems.push(`${origin}: ${problem}`)
      return
    }
    const written = items.filter((item) => item !== null).join(',')
    // Templates write "" for unset values, but an empty token yields different IDs.
    if (written === '' && !(name === 'initial-cluster-token' && value === '')) {
      this.empty.set(name, origin)
      return
    }
    let text = written
    if (setting !== undefined) text = inFlagSyntax(setting, written)
    else if (isSwitch(name)) text = yamlBoolean(written) ?? written
    if (text !== written && isAmbiguousInteger(written)) {
      this.warn(() => octalWarning({ origin, text: written }))
    }
    // etcd reads TLS settings only from their sections, so these override top-level keys.
    const earlier = this.values.get(flag)
    const given = { text, origin }
    const [used, unused] = isNested || earlier === undefined ? [given, earlier] : [earlier, given]
    this.values.set(flag, used)
    if (unused !== undefined && unused.text !== used.text) {
      this.warn(() => `${unused.origin} has no effect: ${used.origin} overrides it`)
    }
  }
}

function isMap(value: YamlValue): value is YamlMap {
  return types.isMap(value)
}

function nameOf(key: unknown): string {
  return typeof key === 'string' ? key : '?'
}

/**
 * Common mistakes besides a typo are to write the flag's full name inside a section, and to shorten
 * or lengthen the name, as in `backup-dir` or `data-directory`.
 */
function meantKey(name: string, section: Section): string | undefined {
  const keys = [...section.keys()]
  const dashed = name.replaceAll('_', '-')
  const [related, other] = keys.filter((key) => key.startsWith(dashed) || dashed === `${key}ectory`)
  return (
    keys.find((key) => section.get(key) === name) ??
    (dashed.includes('-') && other === undefined ? related : undefined) ??
    nearestName(name, keys)
  )
}

/** Rewrites the YAML 1.1 forms of booleans and numbers, unless the setting accepts the text. */
function inFlagSyntax(setting: Setting<unknown>, text: string): string {
  const accepts = (each: string) => 'value' in readValue(setting.schema, each)
  if (accepts(text)) return text
  const unit = setting.placeholder === '<duration>' ? 'ns' : (setting.fileNumberUnit ?? '')
  const integer = yamlInteger(text)
  if (integer !== undefined) return integer + unit
  const boolean = yamlBoolean(text)
  return boolean !== undefined && accepts(boolean) ? boolean : text
}

function yamlBoolean(text: string): string | undefined {
  if (/^(y|yes|on)$/i.test(text)) return 'true'
  return /^(n|no|off)$/i.test(text) ? 'false' : undefined
}

/** Includes whole numbers in floating-point notation, because Helm renders 8e9 as `8e+09`. */
function yamlInteger(text: string): string | undefined {
  const isFloat = /^[-+]?[0-9]{1,20}(\.[0-9]{0,20})?([eE][-+]?[0-9]{1,2})?$/.test(text)
  const isWhole = isFloat && Number.isInteger(Number(text))
  return (parseGoInteger(text) ?? (isWhole ? BigInt(Number(text)) : undefined))?.toString()
}
