import * as v from 'valibot'
import type { CancelSignal } from '../base/async/cancel-signal.js'
import { asProgram } from '../base/caller.js'
import { quote } from '../base/encoding/quoting.js'
import { isTemporary } from '../base/errors/error-kinds.js'
import { configurationError, hasCode, messageOf } from '../base/errors/errors.js'
import { sleep } from '../base/time/timers.js'
import type { StoreRules } from '../store/index.js'
import { emptyLevelProblem, folderOf } from '../transfer/keys/prefix-rule.js'
import type { ChangeRuleRequest } from '../wire/index.js'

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

const retryMs = 50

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
        if (!hasCode(error, 'invalid-rule')) throw error
        throw configurationError(`${option}: ${error.message}`, error)
      }
    }
  }

  /** Like {@link set}, but waits for a quorum, and for a new cluster to agree on its version. */
  async setWhenPossible(
    stored: () => StoreRules,
    closed: CancelSignal,
    onRetry: (error: unknown) => void = () => {},
  ): Promise<void> {
    for (;;) {
      try {
        return await this.set(stored())
      } catch (error) {
        if (!isTemporary(error) || closed.aborted) throw error
        onRetry(error)
        await sleep(retryMs)
      }
    }
  }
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
