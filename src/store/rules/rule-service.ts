import {
  type ByteString,
  fromByteString,
  prefixEnd,
  toByteString,
} from '../../base/encoding/bytes.js'
import type { LeasedSettings } from '../../domain/problems/leased-settings.js'
import { schemaBytesOf } from '../../domain/rules/schema-bytes.js'
import {
  ChangeRule,
  ChangeRuleRequest,
  type ChangeRuleResponse,
  GetSchemaRequest,
  GetSchemaResponse,
  type ListRulesRequest,
  ListRulesResponse,
  QuotaMargin,
  RuleSummary,
} from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import {
  digestOfSchema,
  type KeyRange,
  keepsLimit,
  ruleRequestError,
  withKeptLimit,
} from '../mvcc/index.js'
import {
  chargesVersion,
  exactFormatsVersion,
  leasedSettingsVersion,
  rulesVersion,
} from '../mvcc/release.js'
import { permissionForRule } from '../mvcc/rules/change-rule.js'
import { byteLimitOf, ceilingOf } from '../mvcc/rules/rule.js'
import type { Auth, CallerOptions, QuotaStatus, StoreRules } from '../store.js'
import { LaxSchemas } from './lax-schemas.js'
import { LeasedSettingsFinder } from './leased-settings.js'
import { QuotaUsage, type QuotaUsageParts } from './quota-usage.js'
import { schemaNotFound } from './rule-errors.js'

/** With less room than this, a report or the rollout state of a large fleet may not fit. */
const rolloutWriteBytes = 32 * 1024

type RuleServiceParts = QuotaUsageParts &
  Pick<StoreContext, 'node' | 'headers' | 'proposer' | 'ruleGate' | 'versions'> & {
    readonly auth: Pick<Auth, 'paceOwner'>
  }

export class RuleService implements StoreRules {
  readonly #parts: RuleServiceParts
  readonly #usage: QuotaUsage
  readonly #laxSchemas: LaxSchemas
  readonly #leased: LeasedSettingsFinder

  constructor(parts: RuleServiceParts) {
    this.#parts = parts
    this.#usage = new QuotaUsage(parts)
    this.#laxSchemas = new LaxSchemas(parts)
    this.#leased = new LeasedSettingsFinder(parts)
  }

  async list(
    { withUsage, reportPrefix }: Partial<ListRulesRequest>,
    options: CallerOptions,
  ): Promise<ListRulesResponse> {
    const { node, state, headers } = this.#parts
    const { auth, rules } = state.keyValues
    await node.readIndex(options)
    auth.require(options.caller, 'user')
    const header = headers.now()
    const readable = rules.all.filter(({ prefix }) => auth.mayRead(options.caller, under(prefix)))
    const summaries: RuleSummary[] = []
    for (const { prefix, schema, quota } of readable) {
      summaries.push(
        RuleSummary.create({
          prefix: fromByteString(prefix),
          schemaBytes: schemaBytesOf(schema),
          schemaExpands: schema?.expands ?? false,
          quota,
          usedBytes: withUsage && quota ? await this.#usage.current(prefix, options) : 0,
        }),
      )
    }
    const fullPrefixes = reportPrefix?.length ? await this.#fullAround(reportPrefix, options) : []
    return ListRulesResponse.create({
      header,
      rules: summaries,
      fullPrefixes,
      exactFormats: this.#hasExactFormats(),
    })
  }

  /** Whether a new schema gets exact formats. A 0.11.0 member would drop the field from its rows. */
  #hasExactFormats(): boolean {
    const { versions } = this.#parts
    if (versions.canRequire(exactFormatsVersion)) return true
    // A new cluster accepts no schema until its members have published their versions.
    return !versions.canRequire(rulesVersion) && !versions.hasOlderMember(exactFormatsVersion)
  }

  /** The caller may be unable to read these prefixes, and learns no more than a rejected writer. */
  async #fullAround(reportPrefix: Buffer, options: CallerOptions): Promise<Buffer[]> {
    const { state, versions } = this.#parts
    const { auth, rules } = state.keyValues
    const reports = toByteString(reportPrefix)
    auth.require(options.caller, { access: 'read', keys: under(reports) })
    const margin = versions.canRequire(chargesVersion) ? QuotaMargin.ROLLOUT : undefined
    const full: Buffer[] = []
    for (const rule of rules.all) {
      const { prefix } = rule
      if (byteLimitOf(rule) === 0 || !reports.startsWith(prefix)) continue
      const ceiling = ceilingOf(rule, margin)
      const fullAt = ceiling - Math.min(rolloutWriteBytes, ceiling / 10)
      if (rules.mostBytes(prefix) < fullAt) continue
      if ((await this.#usage.current(prefix, options)) >= fullAt) full.push(fromByteString(prefix))
    }
    return full
  }

  async schema(
    init: Partial<GetSchemaRequest>,
    options: CallerOptions,
  ): Promise<GetSchemaResponse> {
    const { node, state, headers } = this.#parts
    const prefix = toByteString(GetSchemaRequest.create(init).prefix)
    await node.readIndex(options)
    state.keyValues.auth.require(options.caller, { access: 'read', keys: under(prefix) })
    const schema = state.keyValues.rules.get(prefix)?.schema
    if (schema === undefined) throw schemaNotFound(prefix)
    return GetSchemaResponse.create({ header: headers.now(), schema })
  }

  async change(
    init: Partial<ChangeRuleRequest>,
    options: CallerOptions,
  ): Promise<ChangeRuleResponse> {
    const { auth, node, state, proposer, ruleGate, versions } = this.#parts
    const { setExpandingSchema: expanding, ...given } = init
    const request = ChangeRuleRequest.create(
      expanding ? { ...given, setSchema: { ...expanding, expands: true } } : given,
    )
    state.keyValues.auth.require(options.caller, permissionForRule(request))
    const error = ruleRequestError(request)
    if (error !== undefined) throw error
    await auth.paceOwner(options, request.prefix, schemaBytesOf(request.setSchema))
    const submit = (changeRule: ChangeRule) =>
      proposer.propose<ChangeRuleResponse>({ changeRule }, options)
    if (keepsLimit(request) && !versions.canRequire(chargesVersion)) {
      // During an upgrade, apply cannot keep a limit yet.
      await node.readIndex(options)
      const rule = state.keyValues.rules.get(toByteString(request.prefix))
      return submit(ChangeRule.create({ request: withKeptLimit(request, rule) }))
    }
    if (request.setSchema === undefined) return submit(ChangeRule.create({ request }))
    // This member may have yet to apply the last member's upgrade.
    if (!versions.canRequire(exactFormatsVersion)) await node.readIndex(options)
    const setSchema = { ...request.setSchema, exactFormats: this.#hasExactFormats() }
    const response = await ruleGate.setSchema(
      { ...request, setSchema },
      options,
      async (changeRule) => {
        // From then on, apply also stops the leased settings that a lagging member proposes.
        if (versions.canRequire(leasedSettingsVersion)) {
          await proposer.requireVersion(leasedSettingsVersion, { signal: options.signal })
        }
        return submit(changeRule)
      },
    )
    this.#laxSchemas.noteAdmitted(digestOfSchema(setSchema))
    return response
  }

  leasedSettings(): readonly LeasedSettings[] {
    return this.#leased.latest
  }

  quotas(): readonly QuotaStatus[] {
    const { state, ruleGate } = this.#parts
    return state.keyValues.rules.all.flatMap(({ prefix, quota }) =>
      quota === undefined
        ? []
        : {
            prefix: fromByteString(prefix),
            bytes: quota.bytes,
            writesPerSecond: quota.writesPerSecond,
            usedBytes: quota.bytes > 0 ? this.#usage.latest(prefix) : undefined,
            waitingWrites: ruleGate.waitingWrites(prefix),
          },
    )
  }

  laxSchemas(): readonly Buffer[] {
    return this.#laxSchemas.prefixes.map((prefix) => fromByteString(prefix))
  }

  async close(): Promise<void> {
    await Promise.all([this.#usage.close(), this.#laxSchemas.close(), this.#leased.close()])
  }
}

function under(prefix: ByteString): KeyRange {
  return { start: prefix, end: prefixEnd(prefix) }
}
