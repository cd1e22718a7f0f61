import { type ChangeRuleRequest, type Command, rollbackOf } from '../../../src/wire/index.js'
import type { ModelResult, ModelState } from './model.js'
import { type ModelSchema, schemas } from './schemas.js'
import { assert } from './violation.js'

/** What the manual says that a version costs, in addition to its key and value. */
const versionOverheadBytes = 256

/** What the manual says that a rollback may exceed a quota by. */
const marginOf = (limit: number): number => Math.max(Math.floor(limit / 10), 256 * 1024)

/** How a member decided an entry. */
export interface Verdict {
  /** The error code, if it was rejected. */
  readonly rejection: string | undefined
  readonly revision: number
}

interface Version {
  readonly key: string
  readonly bytes: number
  /** The revision that overwrote or deleted it. */
  endedAt: number
}

/**
 * A reference model of schemas and byte quotas, which shares no code with the server. It predicts
 * every decision except `schema-conflict`, which is safe whenever it changes nothing.
 */
export class RuleChecker {
  readonly counts = { validated: 0, conflicts: 0, withinQuota: 0, overQuota: 0 }
  readonly #schemas = new Map<string, ModelSchema>()
  readonly #byteLimits = new Map<string, number>()
  readonly #versions: Version[] = []

  hasSchema(prefix: string): boolean {
    return this.#schemas.has(prefix)
  }

  /** The prefixes that have a schema or a quota. */
  get prefixes(): string[] {
    return [...new Set([...this.#schemas.keys(), ...this.#byteLimits.keys()])].sort()
  }

  /** The cost of the versions under a prefix that can still be read. */
  usedBytes(prefix: string, { compacted }: ModelState): number {
    return this.#versions
      .filter(({ key, endedAt }) => key.startsWith(prefix) && endedAt > compacted)
      .reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /** Checks the verdict on the next command, and returns its result. `free` is its result without rules. */
  judge(
    what: string,
    command: Command,
    { before, free }: { readonly before: ModelState; readonly free: ModelResult },
    { rejection, revision }: Verdict,
  ): ModelResult {
    const isOverQuota = rejection === 'prefix-quota-exceeded'
    if (free.events.length > 0) this.#checkQuotas(what, command, { before, free }, isOverQuota)
    else
      assert(
        !isOverQuota || free.answer === 'lease-not-found' || free.answer === 'key-not-found',
        `${what} adds nothing, but is over quota`,
      )
    assert(
      (rejection === 'too-many-leases') === (free.answer === 'too-many-leases'),
      `${what} was decided as "${rejection ?? 'accepted'}", expected "${free.answer}"`,
    )
    if (rejection === 'schema-conflict') this.counts.conflicts++
    const isRejected = isOverQuota || rejection === 'schema-conflict'
    const result = isRejected ? { state: before, answer: rejection, events: [] } : free
    const expected = result.state.revision
    assert(revision === expected, `${what} led to revision ${revision}, expected ${expected}`)
    const request = command.changeRule?.request
    if (request !== undefined && rejection === undefined) this.#change(request)
    this.#record(result)
    this.#checkSchemas(what, result)
    return result
  }

  #checkQuotas(
    what: string,
    command: Command,
    { before, free }: { readonly before: ModelState; readonly free: ModelResult },
    isOverQuota: boolean,
  ): void {
    const hasMargin = Boolean(command.header?.quotaMargin)
    assert(!hasMargin || rollbackOf(command) !== undefined, `${what} has a margin`)
    const added = versionsOf(free)
    const grown = [...this.#byteLimits].flatMap(([prefix, limit]) => {
      const own = added.filter(({ key }) => key.startsWith(prefix))
      if (limit === 0 || own.length === 0) return []
      const used = own.reduce((sum, { bytes }) => sum + bytes, this.usedBytes(prefix, before))
      return { prefix, limit: limit + (hasMargin ? marginOf(limit) : 0), used }
    })
    const over = grown.find(({ used, limit }) => used > limit)
    if (over === undefined) {
      assert(!isOverQuota, `${what} was rejected, but fits its quotas: ${JSON.stringify(grown)}`)
      if (grown.length > 0) this.counts.withinQuota++
      return
    }
    const { prefix, used, limit } = over
    assert(isOverQuota, `${what} grows ${prefix} to ${used} bytes, beyond its quota of ${limit}`)
    this.counts.overQuota++
  }

  #checkSchemas(what: string, { state, events }: ModelResult): void {
    for (const [prefix, { allows, json }] of this.#schemas) {
      const settings = new Map<string, string>()
      for (const { key, value, lease } of state.values.values()) {
        if (key.startsWith(prefix) && lease === 0n) settings.set(key.slice(prefix.length), value)
      }
      assert(
        allows(settings),
        `${what} leaves ${prefix} invalid under ${json}: ${[...settings].join(' ')}`,
      )
      if (events.some(({ value }) => value.key.startsWith(prefix))) this.counts.validated++
    }
  }

  #change({ setSchema, removeSchema, setQuota, removeQuota, ...request }: ChangeRuleRequest): void {
    const prefix = request.prefix.toString('latin1')
    if (removeSchema) this.#schemas.delete(prefix)
    if (removeQuota) this.#byteLimits.delete(prefix)
    const keptBytes = request.keepBytes ? (this.#byteLimits.get(prefix) ?? 0) : undefined
    if (setQuota) this.#byteLimits.set(prefix, keptBytes ?? setQuota.bytes)
    if (setSchema === undefined) return
    const schema = schemas.find(({ json }) => json === setSchema.files[0]?.json)
    assert(schema !== undefined, `nobody requested the new schema of ${prefix}`)
    this.#schemas.set(prefix, schema)
  }

  #record(result: ModelResult): void {
    for (const { value } of result.events) {
      const last = this.#versions.findLast(({ key }) => key === value.key)
      if (last !== undefined) last.endedAt = Math.min(last.endedAt, result.state.revision)
    }
    this.#versions.push(...versionsOf(result))
  }
}

function versionsOf({ events }: ModelResult): Version[] {
  return events
    .filter(({ type }) => type === 'put')
    .map(({ value: { key, value } }) => ({
      key,
      bytes: versionOverheadBytes + key.length + value.length,
      endedAt: Number.POSITIVE_INFINITY,
    }))
}
