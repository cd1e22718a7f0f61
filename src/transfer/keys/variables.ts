import { excerpt } from '../../base/encoding/quoting.js'
import { depthProblem, type FlatOptions, flatSettings, type NameStyle } from './flat-settings.js'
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

/** Returns a text that is equal for two keys or names if the program takes them for one setting. */
export function settingId(key: string, names: NameStyle): string {
  const name = namings[names ?? 'default'].rename(key)
  return names === 'dotnet' ? name.toUpperCase() : name
}

/** Maps each key to a variable name. By default, `db/host`, `db.host` and `db-host` become `DB_HOST`. */
export function variableNames(
  keys: Iterable<string>,
  style?: NameStyle,
): {
  names: Map<string, string>
  problems: KeyProblem[]
} {
  const naming = namings[style ?? 'default']
  const names = new Map<string, string>()
  const owners = new Map<string, string>()
  const problems: KeyProblem[] = []
  for (const key of keys) {
    const [name, id] = [naming.rename(key), settingId(key, style)]
    const owner = owners.get(id)
    const reason = nameProblem(key, naming)
    if (reason !== undefined) problems.push({ keys: [key], reason })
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
    const [name, reason] = [names.get(fullKey), depthProblem(setting)]
    if (reason !== undefined) problems.push({ keys: [key], reason })
    else if (name !== undefined) variables.push({ key, name, text: setting[1] })
  }
  return { variables, problems }
}

function nameProblem(key: string, { valid, extra = '' }: Naming): string | undefined {
  if (key.startsWith('/')) return 'a name cannot start with "/"; add it to the prefix'
  if (valid.test(key)) return undefined
  return `a variable name must start with a letter or "_", followed by ASCII letters, digits, ${extra}"_", "/", "." or "-"`
}

/** Finds the keys whose case looks deliberate, such as `TF_VAR_region`, if the style loses it. */
export function caseWarnings(keys: readonly string[], names: NameStyle): KeyProblem[] {
  const deliberate = /^[A-Z][^a-z]*[a-z]|^(?:https?|ftp|all|no)_proxy$/
  const affected = names === undefined ? keys.filter((key) => deliberate.test(key)) : []
  const reason =
    'the variable is named in upper case; to keep the case, pass --names keep or dotnet'
  return affected.length === 0 ? [] : [{ keys: affected, reason }]
}
