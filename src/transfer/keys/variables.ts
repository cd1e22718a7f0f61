import { excerpt } from '../../base/encoding/quoting.js'
import {
  depthProblem,
  type FlatOptions,
  flatSettings,
  type NameStyle,
  splitsValues,
} from './flat-settings.js'
import type { KeyProblem } from './key-problems.js'

const upperCase = (key: string) => key.replace(/[/.-]/g, '_').toUpperCase()

/**
 * Spring looks for a property without any `-` and `_` in its words, or with all of them as `_`, so
 * it misses a mixture. A key such as `SERVER_PORT` is already a variable, whose `_` are separators.
 */
function springName(key: string): string {
  const path = key.replace(/[/.]?\[/g, '/').replaceAll(']', '')
  const variable = /^\w+(?=$|\/\d+(?:$|[/.]))/.exec(path)?.[0] ?? ''
  return upperCase(variable + path.slice(variable.length).replace(/[-_]/g, ''))
}

const namings: Record<NonNullable<NameStyle> | 'default', (key: string) => string> = {
  default: upperCase,
  keep: (key) => key.replaceAll('/', '_'),
  spring: springName,
  dotnet: (key) => key.replace(/[/:]/g, '__'),
}

export interface Variable {
  readonly key: string
  readonly name: string
  readonly text: string
}

/**
 * Whether `run` also sets a key as it is written, such as `http_proxy` beside `HTTP_PROXY`. Only its
 * program knows which one it reads.
 */
export function keepsSpelling(key: string, names: NameStyle): boolean {
  return names === undefined && !key.includes('/') && nameProblem(key, key) === undefined
}

/** Whether a key has only its own spelling, because another one is named like it in upper case. */
export function yieldsName(key: string, names: NameStyle, keys: ReadonlySet<string>): boolean {
  if (!keepsSpelling(key, names)) return false
  const upper = key.toUpperCase()
  return upper !== key && upper === upperCase(key) && keys.has(upper)
}

/** Returns a text that is equal for two keys or names if the program takes them for one setting. */
export function settingId(key: string, names: NameStyle): string {
  const name = namings[names ?? 'default'](key)
  return names === 'dotnet' ? name.toUpperCase() : name
}

/** Maps each key to a variable name. By default, `db/host`, `db.host` and `db-host` become `DB_HOST`. */
export function variableNames(
  keys: readonly string[],
  style?: NameStyle,
): {
  names: Map<string, string>
  problems: KeyProblem[]
} {
  const rename = namings[style ?? 'default']
  const names = new Map<string, string>()
  const owners = new Map<string, string>()
  const problems: KeyProblem[] = []
  const all = new Set(keys)
  for (const key of keys) {
    const name = rename(key)
    const id = settingId(key, style)
    const owner = owners.get(id)
    const reason = nameProblem(key, name)
    if (reason !== undefined) problems.push({ keys: [key], reason })
    else if (yieldsName(key, style, all)) names.set(key, key)
    else if (owner !== undefined) {
      problems.push({ keys: [owner, key], reason: `these keys collide as ${excerpt(name)}` })
    } else {
      owners.set(id, key)
      names.set(key, name)
    }
  }
  return { names, problems }
}

/** Returns the variables of stored values. An element of a list is named as if it were `list/0`. */
export function variablesOf(
  values: Iterable<readonly [key: string, stored: string]>,
  options: FlatOptions,
): { variables: Variable[]; problems: KeyProblem[] } {
  const settings = [...values].flatMap(([key, stored]) =>
    flatSettings(stored, options).map((setting) => ({
      key,
      setting,
      fullKey: [key, ...setting[0]].join('/'),
    })),
  )
  const { names, problems } = variableNames(
    settings.map(({ fullKey }) => fullKey),
    options.names,
  )
  const variables: Variable[] = []
  for (const { key, setting, fullKey } of settings) {
    const name = names.get(fullKey)
    const reason = depthProblem(setting)
    if (reason !== undefined) problems.push({ keys: [key], reason })
    else if (name !== undefined) variables.push({ key, name, text: setting[1] })
  }
  return { variables, problems }
}

/** Returns the texts of one key's variables by name, as {@link variablesOf} would. */
export function textsOfKey(key: string, stored: string, options: FlatOptions): Map<string, string> {
  const texts = new Map<string, string>()
  const rename = namings[options.names ?? 'default']
  if (splitsValues(options.names)) {
    for (const { name, text } of variablesOf([[key, stored]], options).variables)
      texts.set(name, text)
  } else if (nameProblem(key, rename(key)) === undefined) {
    for (const [, text] of flatSettings(stored, options)) texts.set(rename(key), text)
  }
  return texts
}

function nameProblem(key: string, name: string): string | undefined {
  if (key.startsWith('/')) return 'a name cannot start with "/"; add it to the prefix'
  if (name === '') return 'the variable name would be empty; rename the key'
  // Decoding replaces invalid UTF-8 with U+FFFD.
  if (!/[=\0\ufffd\p{Surrogate}]/u.test(name)) return undefined
  return 'a variable name must be UTF-8 text without "=" or NUL; rename the key'
}

/** Whether a name's case looks deliberate, as in `TF_VAR_region`, `http_proxy` or `db__host`. */
export function hasDeliberateCase(key: string): boolean {
  return /^[A-Z][^a-z]*[a-z]|^(?:https?|ftp|all|no)_proxy$|^npm_config_|[a-z]__[a-z]/.test(key)
}

/** Finds the keys in folders whose case looks deliberate, if the style loses it. */
export function caseWarnings(keys: readonly string[], names: NameStyle): KeyProblem[] {
  const affected =
    names === undefined ? keys.filter((key) => key.includes('/') && hasDeliberateCase(key)) : []
  const reason =
    'the variable is named in upper case; to keep the case, pass --names keep or dotnet'
  return affected.length === 0 ? [] : [{ keys: affected, reason }]
}
