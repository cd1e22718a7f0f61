// Checks for the fields of reports and records, which anyone with write access can forge.

export type Fields = Readonly<Record<string, unknown>>

export function isObject(json: unknown): json is Fields {
  return typeof json === 'object' && json !== null
}

export function isCount(json: unknown): json is number {
  return Number.isSafeInteger(json) && (json as number) >= 0
}

export function isText(json: unknown): json is string {
  return typeof json === 'string'
}

export function isListOf<T>(json: unknown, fits: (each: unknown) => each is T): json is T[] {
  return Array.isArray(json) && json.every(fits)
}
