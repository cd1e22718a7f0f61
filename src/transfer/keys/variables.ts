import { excerpt } from '../../base/encoding/quoting.js'
import {
  depthProblem,
  type FlatOptions,
  flatSettings,
  type NameStyle,
  splitsValues,
} from './flat-settings.js'
import type { KeyProblem } from './key-problems.js'

interface Naming {
  readonly rename: (key: string) => string
  /** The keys that have a name. */
  readonly valid: RegExp
  /** What `valid` allows besides the usual characters, for the error. */
  readonly extra?: string
}

const plainKey = /^[A-Za-z_][\w/.-]*$/
const upperCase = (key: string) => key.replace(/[/.-]/g, '_').toUpperCase()

const namings: Record<NonNullable<NameStyle> | 'default', Naming> = {
  default: { rename: upperCase, valid: plainKey },
  keep: { rename: (key) => key.replaceAll('/', '_'), valid: plainKey },
  spring: {
    rename: (key) => upperCase(key.replace(/[-\]]/g, '').replace(/[/.]?\[/g, '_')),
    valid: /^[A-Za-z_][\w/.[\]-]*$/,
    extra: '"[", "]", ',
  },
  dotnet: {
    rename: (key) => key.replace(/[/:]/g, '__'),
    valid: /^[A-Za-z_][\w/.:-]*$/,
    extra: '":", ',
  },
}

export interface Variable {
  readonly key: string
  readonly name: string
  readonly text: string
}

export interface NameProblem extends KeyProblem {
  /** Set if the only fault is a character that variable names lack. */
  readonly isOddName?: boolean
}

/**
 * Whether `run` also sets a key as it is written, such as `http_proxy` beside `HTTP_PROXY`. Only its
 * program knows which one it reads.
 */
export function keepsSpelling(key: string, names: NameStyle): boolean {
  return names === undefined && !key.includes('/') && plainKey.test(key)
}

/** Whether a key has only its own spelling, because another one is named like it in upper case. */
export function yieldsName(key: string, names: NameStyle, keys: ReadonlySet<string>): boolean {
  if (!keepsSpelling(key, names)) return false
  const upper = key.toUpperCase()
  return upper !== key && upper === upperCase(key) && keys.has(upper)
}

/** Returns a text that is equal for two keys or names if the program takes them for one setting. */
export function settingId(key: string, names: NameStyle): string {
  const name = namings[names ?? 'default'].rename(key)
  return names === 'dotnet' ? name.toUpperCase() : name
}

/** Maps each key to a variable name. By default, `db/host`, `db.host` and `db-host` become `DB_HOST`. */
export function variableNames(
  keys: readonly string[],
  style?: NameStyle,
): {
  names: Map<string, string>
  problems: NameProblem[]
} {
  const naming = namings[style ?? 'default']
  const names = new Map<string, string>()
  const owners = new Map<string, string>()
  const problems: NameProblem[] = []
  const all = new Set(keys)
  for (const key of keys) {
    const name = naming.rename(key)
    const id = settingId(key, style)
    const owner = owners.get(id)
    const reason = nameProblem(key, naming)
    if (reason !== undefined) problems.push({ keys: [key], reason, isOddName: key[0] !== '/' })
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
): { variables: Variable[]; problems: NameProblem[] } {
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
  const { valid, rename } = namings[options.names ?? 'default']
  if (splitsValues(options.names)) {
    for (const { name, text } of variablesOf([[key, stored]], options).variables)
      texts.set(name, text)
  } else if (valid.test(key)) {
    for (const [, text] of flatSettings(stored, options)) texts.set(rename(key), text)
  }
  return texts
}

function nameProblem(key: string, { valid, extra = '' }: Naming): string | undefined {
  if (key.startsWith('/')) return 'a name cannot start with "/"; add it to the prefix'
  if (valid.test(key)) return undefined
  return `a variable name must start with a letter or "_", followed by ASCII letters, digits, ${extra}"_", "/", "." or "-"`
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
