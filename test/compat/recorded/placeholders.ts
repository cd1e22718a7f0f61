import { createHash } from 'node:crypto'
import type { Json, JsonObject, Scenario, Step } from './scenario.js'

/** Server-specific fields and their placeholders. */
const incomparable: Readonly<Record<string, string>> = {
  raft_term: '<term>',
  raftTerm: '<term>',
  raftIndex: '<index>',
  raftAppliedIndex: '<index>',
  dbSize: '<size>',
  dbSizeInUse: '<size>',
  remaining_bytes: '<size>',
}
const bytesFields = new Set(['key', 'range_end', 'value', 'keys', 'blob'])
const unorderedFields = new Set(['members', 'alarms', 'keys', 'errors'])
/** The maximum base64 length. Longer values are represented by their length and digest. */
const longestBytes = 400
/** The remaining TTL is not compared for a lease granted within this time. */
const runningDownSeconds = 60

const duration = /\b(\d+\.\d+(m|µ|u|n)?s|\d+(m|µ|u|n)s)(?!\w)/g
const time = /\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d[\d.]*(Z|[+-]\d\d:?\d\d)?/g
const jsonNumbers =
  /"(raft_term|raftTerm|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|totalSize|took|ts|caller|target)":\s*("[^"]*"|[\d.]+)/g
const fieldNumbers =
  /"(RaftTerm|RaftIndex|RaftAppliedIndex|DBSize|DBSizeInUse|Took|Size|Size in use)"\s*:\s*.+/g

/** Maps a scenario's placeholders, such as `<member>`, to the values chosen by the server. */
export class Placeholders {
  readonly #values = new Map<string, string>()
  readonly #hasHashes: boolean

  constructor({ hasHashes }: Pick<Scenario, 'hasHashes'>) {
    this.#hasHashes = hasHashes
  }

  set(name: string, value: string): void {
    this.#values.set(name, value)
  }

  /** Captures the fields listed in the step's `save`. */
  save({ save = {} }: Step, answer: Json): void {
    for (const [name, path] of Object.entries(save)) {
      const value = path.split('.').reduce<Json | undefined>(fieldOf, answer)
      if (value !== undefined) this.set(name, String(value))
    }
  }

  /** Substitutes the placeholders in a request. */
  filled(value: Json): Json {
    if (isList(value)) return value.map((each) => this.filled(each))
    if (typeof value === 'object') {
      const { fill, times } = value
      if (typeof fill === 'string') return toBase64(fill.repeat(Number(times)))
      return mapFields(value, (each) => this.filled(each))
    }
    const name = /^<([\w-]+)>$/.exec(String(value))?.[1]
    return (name === undefined ? undefined : this.#values.get(name)) ?? value
  }

  /** Normalises a response for comparison. */
  cleaned(value: Json, { any = [] }: Step, field = ''): Json {
    const clean = (each: Json, name: string) => this.cleaned(each, { any }, name)
    if (isList(value)) {
      const list = value.map((each) => clean(each, field))
      return unorderedFields.has(field) ? list.sort(byText) : list
    }
    if (typeof value === 'object') {
      const fields = mapFields(value, clean)
      return isRunningDown(value) ? { ...fields, TTL: '<ttl>' } : fields
    }
    if (any.includes(field)) return '<any>'
    const fixed = incomparable[field]
    if (fixed !== undefined) return fixed
    if (field === 'hash' && !this.#hasHashes) return '<hash>'
    if (typeof value !== 'string') return value
    if (field === 'message') return value.replaceAll('\u00a0', ' ') // Go's protobuf picks one of two space characters at build time.
    if (field === 'errors') return this.cleanedText(value).replace(/\s+/g, ' ')
    for (const [name, known] of this.#values) if (value === known) return `<${name}>`
    if (field === 'token') return '<token>'
    return bytesFields.has(field) ? readableBytes(value) : value
  }

  /** Normalises a program's output for comparison. */
  cleanedText(text: string, masks: Step['mask'] = []): string {
    let known = text
    for (const [name, value] of this.#values) {
      if (value.length < 6) continue
      known = known.replaceAll(value, `<${name}>`)
      if (!/^\d{6,20}$/.test(value)) continue
      // etcdctl pads lease IDs with leading zeros, but not member IDs.
      const hex = toHex(value)
      for (const printed of [hex.padStart(16, '0'), hex]) {
        known = known.replaceAll(printed, `<${name}-hex>`)
      }
    }
    const masked = masks.reduce(
      (rest, [pattern, by]) => rest.replace(new RegExp(pattern, 'gm'), by),
      known,
    )
    return masked
      .replace(jsonNumbers, '"$1":"<$1>"')
      .replace(fieldNumbers, '"$1" : <$1>')
      .replace(/remaining\(\d+s\)/g, 'remaining(<duration>)')
      .replace(duration, '<duration>')
      .replace(time, '<time>')
      .replace(/\b\d+(\.\d+)? [kMG]?B\b/g, '<size>')
      .replace(/0x[0-9a-f]{6,}/g, '<pointer>')
      .replace(/^[+|┌├└│].*$/gm, withoutWidths)
  }

  /**
   * Substitutes the placeholders in a command-line argument. `<name-hex>` is formatted as etcdctl
   * prints it.
   */
  filledWord(word: string): string {
    return word.replace(/<([\w-]+?)(-hex)?>/g, (all, name: string, hex?: string) => {
      const value = this.#values.get(name)
      if (value === undefined) return all
      return hex === undefined ? value : toHex(value)
    })
  }
}

function isList(value: Json): value is readonly Json[] {
  return Array.isArray(value)
}

function fieldOf(value: Json | undefined, name: string): Json | undefined {
  return typeof value === 'object' && !isList(value) ? value[name] : undefined
}

function mapFields(value: JsonObject, change: (value: Json, name: string) => Json): JsonObject {
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, change(each, name)]))
}

function byText(left: Json, right: Json): number {
  return JSON.stringify(left) < JSON.stringify(right) ? -1 : 1
}

function isRunningDown({ grantedTTL, TTL }: JsonObject): boolean {
  return Number(TTL) > 0 && Number(grantedTTL) - Number(TTL) < runningDownSeconds
}

function readableBytes(base64: string): string {
  if (base64.length <= longestBytes) return base64
  const bytes = Buffer.from(base64, 'base64')
  const digest = createHash('sha256').update(bytes).digest('hex').slice(0, 12)
  return `<${bytes.length} bytes ${digest}>`
}

function toBase64(text: string): string {
  return Buffer.from(text).toString('base64')
}

function toHex(decimal: string): string {
  return BigInt(decimal).toString(16)
}

/** Removes the content-dependent column padding from a table row. */
function withoutWidths(row: string): string {
  return row.replace(/([-─])[-─]+/g, '$1').replace(/ {2,}/g, ' ')
}
