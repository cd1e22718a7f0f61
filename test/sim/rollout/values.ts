// The settings of the simulated service, and what each value does to each version of its program.

export const prefixes = ['app/settings/', 'app/secrets/']
export const reportPrefix = 'app/instances/'

/** `l` is leased, and `x` and `y` are secrets. Version 1 of the program crashes if `n` is set, and version 3 unless it is. */
export const keys = ['a', 'b', 'l', 'n', 'x', 'y']

/**
 * `soon` exits 2 s after it is ready, and `late` much later. After `--min-ready`, `sick` stops serving but
 * keeps running, and `oom` gets its container killed, `run` included. `invalid` fails the schema.
 * `solo` makes only the holder of the lock exit, after {@link soloMs}.
 */
export const kinds = [
  'good',
  'invalid',
  'crash',
  'hang',
  'soon',
  'sick',
  'oom',
  'late',
  'solo',
] as const
export type Kind = (typeof kinds)[number]

export const soloMs = 4000

/** Each value is a kind and a serial number, such as `hang-3`. */
export type Values = Readonly<Record<string, string>>

/** Crashes with any values. */
export const brokenVersion = 0

export const prefixOf = (key: string) => prefixes[key < 'x' ? 0 : 1]
export const storedKey = (key: string) => `${prefixOf(key)}${key}`
export const idOf = (values: Values) => keys.flatMap((key) => values[key] ?? []).join(' ')
export const unleasedIdOf = (values: Values) => idOf({ ...values, l: undefined })

function kindOf(values: Values, key: string, version: number): Kind {
  if (key === 'n') return version === (values.n === undefined ? 3 : 1) ? 'crash' : 'good'
  return (values[key]?.split('-')[0] ?? 'good') as Kind
}

export function badKeys(values: Values, version: number): string[] {
  return keys.filter((key) => kindOf(values, key, version) !== 'good')
}

/** Version 1 does not know `n`, so only its program notices that. */
export function failsSchema(values: Values, version: number): boolean {
  return behaviourOf(values, 2) === 'invalid' || (version === 3 && values.n === undefined)
}

/** The earliest failure wins. */
export function behaviourOf(values: Values, version: number): Kind {
  if (version === brokenVersion) return 'crash'
  const present = keys.map((key) => kindOf(values, key, version))
  return kinds.slice(1).find((kind) => present.includes(kind)) ?? 'good'
}
