import { parseJson } from '../../base/encoding/parse-json.js'

/** When to rotate a log file and which backups to keep. */
export interface LogRotation {
  readonly maxBytes: number
  /** Undefined keeps backups of any age. */
  readonly maxAgeMs: number | undefined
  /** Undefined keeps any number of backups. */
  readonly maxBackups: number | undefined
  /** Whether backup names use local time instead of UTC. */
  readonly usesLocalTime: boolean
  readonly compresses: boolean
}

const defaultMegabytes = 100
const dayMs = 86_400_000

/**
 * Parses `--log-rotation-config-json`, or returns an error message. As in Go, keys are
 * case-insensitive, and unknown keys and nulls are ignored.
 */
export function readLogRotation(text: string): LogRotation | string {
  const fields = fieldsOf(text)
  if (fields === undefined) return 'must be a JSON object such as {"maxsize": 100, "maxbackups": 5}'
  for (const name of ['maxsize', 'maxage', 'maxbackups']) {
    if (!Number.isInteger(fields.get(name) ?? 0)) return `"${name}" must be an integer`
  }
  for (const name of ['localtime', 'compress']) {
    if (typeof (fields.get(name) ?? false) !== 'boolean') return `"${name}" must be true or false`
  }
  if (Number(fields.get('maxsize')) < 0) return '"maxsize" must not be negative'
  const positive = (name: string, unit: number): number | undefined => {
    const value = Number(fields.get(name))
    return value > 0 ? value * unit : undefined
  }
  return {
    maxBytes: (positive('maxsize', 1) ?? defaultMegabytes) * 1024 * 1024,
    maxAgeMs: positive('maxage', dayMs),
    maxBackups: positive('maxbackups', 1),
    usesLocalTime: fields.get('localtime') === true,
    compresses: fields.get('compress') === true,
  }
}

function fieldsOf(text: string): ReadonlyMap<string, unknown> | undefined {
  const value = parseJson(text)
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined
  return new Map(Object.entries(value).map(([key, field]) => [key.toLowerCase(), field]))
}
