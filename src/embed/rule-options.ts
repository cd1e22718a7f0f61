import * as v from 'valibot'
import { asProgram } from '../base/caller.js'
import { toByteString } from '../base/encoding/bytes.js'
import { quote } from '../base/encoding/quoting.js'
import { configurationError, hasCode, MetastoreError, messageOf } from '../base/errors/errors.js'
import { isBookkeeping } from '../domain/keys/client-keys.js'
import { maxSchemaBytes } from '../domain/rules/rule-limits.js'
import { workerChecker } from '../schema/worker-checker.js'
import type { StoreRules } from '../store/index.js'
import { heapBytes } from '../system/heap.js'
import { emptyLevelProblem, folderOf } from '../transfer/keys/prefix-rule.js'
import type { ChangeRuleRequest, PutRequest } from '../wire/index.js'

/** The limits of a prefix. Set at least one. */
export interface QuotaOptions {
  /** Limits its current values and the history that compaction has not removed. */
  readonly bytes?: number
  /** Enforced by each member separately. Writes above the rate wait. */
  readonly writesPerSecond?: number
}

/** @internal */
export interface RuleOptions {
  readonly schemas?: Readonly<Record<string, object | boolean>> | undefined
  readonly expandSchemas?: boolean | undefined
  readonly quotas?: Readonly<Record<string, QuotaOptions>> | undefined
}

const limit = v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1)))

/** @internal */
export const ruleOptionSchemas = {
  schemas: v.optional(v.record(v.string(), v.unknown())),
  expandSchemas: v.optional(v.boolean()),
  quotas: v.optional(
    v.record(v.string(), v.strictObject({ bytes: limit, writesPerSecond: limit })),
  ),
}

interface OptionRule {
  /** Names the rule in messages. */
  readonly option: string
  readonly request: Pick<ChangeRuleRequest, 'prefix'> & Partial<ChangeRuleRequest>
}

/**
 * The rules of the `schemas` and `quotas` options.
 * @internal
 */
export class OptionRules {
  readonly #rules: readonly OptionRule[]

  /** @throws MetastoreError `configuration-invalid` for a doubtful prefix or schema */
  constructor({ schemas = {}, expandSchemas: expands = false, quotas = {} }: RuleOptions) {
    this.#rules = [
      ...byFolder('schemas', schemas).map(({ option, prefix, rule: schema }) => {
        const files = [{ name: 'schema.json', json: jsonOf(schema, option) }]
        return { option, request: { prefix, setSchema: { files, expands, exactFormats: false } } }
      }),
      ...byFolder('quotas', quotas).map(({ option, prefix, rule }) => {
        const { bytes = 0, writesPerSecond = 0 } = rule
        return { option, request: { prefix, setQuota: { bytes, writesPerSecond } } }
      }),
    ]
  }

  /**
   * Sets the rules that differ from the stored ones.
   * @throws MetastoreError `configuration-invalid`, `schema-violation`, and the errors of a write
   */
  async set(stored: StoreRules): Promise<void> {
    for (const { option, request } of this.#rules) {
      try {
        if (!(await isStored(stored, request))) await stored.change(request, asProgram)
      } catch (error) {
        throw inOption(option, error)
      }
    }
  }

  /**
   * Checks the puts of a seed against the schemas, without storing either.
   * @throws MetastoreError `configuration-invalid`, `schema-violation`, `schema-check-failed`
   */
  async check(puts: readonly PutRequest[]): Promise<void> {
    const entries = puts
      .filter((put) => !isBookkeeping(put))
      .map(({ key, value }) => ({ key: toByteString(key), value: toByteString(value) }))
    const checker = workerChecker({ totalBytes: maxSchemaBytes, maxHeapBytes: heapBytes() })
    try {
      for (const { option, request } of this.#rules) {
        if (request.setSchema === undefined) continue
        const prefix = toByteString(request.prefix)
        const schema = { ...request.setSchema, exactFormats: true }
        const settings = entries.filter(({ key }) => key.startsWith(prefix))
        const { count, violations } = await checker
          .check({ prefix, schema, schemaDigest: prefix, isNew: true, settings })
          .catch((error: unknown) => Promise.reject(inOption(option, error)))
        if (count === 0) continue
        const problems = violations.map(({ message }) => message).join('; ')
        throw new MetastoreError(
          'schema-violation',
          `the seed does not match ${option}: ${problems}`,
        )
      }
    } finally {
      await checker.close()
    }
  }
}

function inOption(option: string, error: unknown): unknown {
  if (!hasCode(error, 'invalid-rule')) return error
  return configurationError(`${option}: ${error.message}`, error)
}

/** @internal */
export async function removeAllRules(stored: StoreRules): Promise<void> {
  for (const { prefix, schemaBytes, quota } of (await stored.list({}, asProgram)).rules) {
    if (schemaBytes > 0) await stored.change({ prefix, removeSchema: true }, asProgram)
    if (quota !== undefined) await stored.change({ prefix, removeQuota: true }, asProgram)
  }
}

/** Reads `data` as `data/`, so that its rule does not bind `database/`. */
function byFolder<Rule>(
  name: string,
  rules: Readonly<Record<string, Rule>>,
): { option: string; prefix: Buffer; rule: Rule }[] {
  return Object.entries(rules).map(([given, rule]) => {
    const option = `${name}[${quote(given)}]`
    const folder = folderOf(given)
    const isRepeated = folder !== given && Object.hasOwn(rules, folder)
    const problem = isRepeated ? `it repeats ${quote(folder)}` : emptyLevelProblem(folder)
    if (problem !== undefined) throw configurationError(`${option}: ${problem}`)
    return { option, prefix: Buffer.from(folder), rule }
  })
}

async function isStored(
  stored: StoreRules,
  { prefix, setSchema, setQuota }: OptionRule['request'],
): Promise<boolean> {
  const rule = (await stored.list({}, asProgram)).rules.find((each) => each.prefix.equals(prefix))
  if (setQuota !== undefined) {
    return (
      rule?.quota?.bytes === setQuota.bytes &&
      rule.quota.writesPerSecond === setQuota.writesPerSecond
    )
  }
  if (!rule?.schemaBytes) return false
  const { schema } = await stored.schema({ prefix }, asProgram)
  if (schema?.expands !== setSchema?.expands) return false
  return schema?.files.length === 1 && schema.files[0]?.json === setSchema?.files[0]?.json
}

/** A Zod or Valibot schema would turn into JSON that checks something else, or nothing. */
function jsonOf(schema: unknown, option: string): string {
  const notJson = 'must be a JSON Schema as a plain object; convert a Zod or Valibot schema first'
  const rejectCode = (_name: string, value: unknown): unknown => {
    const isPlain =
      Object(value) !== value ||
      Array.isArray(value) ||
      (typeof value === 'object' &&
        !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype))
    if (!isPlain) throw new Error(notJson)
    return value
  }
  try {
    if (typeof schema !== 'object' && typeof schema !== 'boolean') throw new Error(notJson)
    return JSON.stringify(schema, rejectCode)
  } catch (error) {
    throw configurationError(`${option}: ${messageOf(error)}`)
  }
}
