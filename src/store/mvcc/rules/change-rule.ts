import { decodeUtf8 } from '../../../base/encoding/byte-string.js'
import { toByteString } from '../../../base/encoding/bytes.js'
import type { MetastoreError } from '../../../base/errors/errors.js'
import { reservedPrefix } from '../../../domain/keys/reserved-prefix.js'
import { quotePrefix } from '../../../domain/rules/quote-prefix.js'
import { ruleLimits } from '../../../domain/rules/rule-limits.js'
import { schemaBytesOf } from '../../../domain/rules/schema-bytes.js'
import {
  type ChangeRule,
  ChangeRuleRequest,
  ChangeRuleResponse,
  type Command,
  PrefixQuota,
  PrefixRule,
  type PrefixSchema,
  ResponseHeader,
} from '../../../wire/index.js'
import type { RequiredPermission } from '../auth/required-permissions.js'
import type { CommandContext, CommandResult } from '../commands/command-spec.js'
import { Rejection } from '../rejection.js'
import type { Steps } from '../steps.js'
import type { Rule } from './rule.js'
import { ownerRoomProblem, roomProblem } from './rule-room.js'
import { savedRule } from './rule-rows.js'
import { digestOfSettings, readSettings } from './settings.js'

/** Only root or an outer owner can change the rules of an owned prefix, so they bind its owners. */
export function permissionForRule(request: ChangeRuleRequest | undefined): RequiredPermission {
  return { ownerOf: request === undefined ? '' : toByteString(request.prefix), strictly: true }
}

/**
 * Returns `invalid-rule` for a request that is malformed, whatever is stored. Apply runs it too, so
 * changing it needs a new required version.
 */
export function ruleRequestError(request: ChangeRuleRequest): MetastoreError | undefined {
  const { prefix, setSchema, removeSchema, setQuota, removeQuota } = request
  if ([setSchema, removeSchema, setQuota, removeQuota].filter(Boolean).length !== 1) {
    return invalidRule('the request must set or remove either a schema or a quota')
  }
  if (keepsLimit(request) && (!setQuota || (request.keepBytes && request.keepWritesPerSecond))) {
    return invalidRule('to keep one limit of a quota, the request must set the other')
  }
  const problem =
    prefixProblem(prefix) ??
    (setSchema && schemaProblem(prefix, setSchema)) ??
    (setQuota && quotaProblem(setQuota, keepsLimit(request)))
  return problem === undefined ? undefined : invalidRule(problem)
}

function prefixProblem(prefix: Buffer): string | undefined {
  if (prefix.length === 0) return 'the prefix must not be empty'
  if (prefix.length > ruleLimits.prefixBytes) {
    return `the prefix is longer than ${ruleLimits.prefixBytes} bytes`
  }
  const text = toByteString(prefix)
  if (text.startsWith(reservedPrefix) || reservedPrefix.startsWith(text)) {
    return `the prefix must not overlap "${reservedPrefix}", which is reserved`
  }
  return undefined
}

function schemaProblem(prefix: Buffer, schema: PrefixSchema): string | undefined {
  const text = decodeUtf8(toByteString(prefix))
  if (text === undefined) return 'the prefix of a schema must be valid UTF-8'
  if (!text.endsWith('/')) return 'the prefix of a schema must end with "/"'
  const { files } = schema
  if (files.length === 0) return 'the schema has no files'
  if (files.length > ruleLimits.schemaFiles) {
    return `the schema has more than ${ruleLimits.schemaFiles} files`
  }
  if (schemaBytesOf(schema) > ruleLimits.schemaBytes) {
    return `the schema is larger than ${ruleLimits.schemaBytes / 1024} KiB`
  }
  const names = new Set(files.map(({ name }) => name))
  if (names.has('') || names.size < files.length) {
    return 'each file of the schema must have a unique name'
  }
  return undefined
}

function quotaProblem(
  { bytes, writesPerSecond }: PrefixQuota,
  isPartial: boolean,
): string | undefined {
  if (![bytes, writesPerSecond].every((limit) => Number.isSafeInteger(limit) && limit >= 0)) {
    return `the limits of a quota must be whole numbers from 0 to ${Number.MAX_SAFE_INTEGER}`
  }
  if (bytes + writesPerSecond > 0 || isPartial) return undefined
  return 'a quota must limit bytes, writes per second or both'
}

export function keepsLimit({ keepBytes, keepWritesPerSecond }: ChangeRuleRequest): boolean {
  return keepBytes || keepWritesPerSecond
}

/**
 * Returns the equivalent request that sets both limits, given the prefix's rule.
 * @throws Rejection `invalid-rule` if no limit would remain
 */
export function withKeptLimit(
  request: ChangeRuleRequest,
  rule: Rule | undefined,
): ChangeRuleRequest {
  const { prefix, setQuota: given, keepBytes, keepWritesPerSecond } = request
  if (!keepsLimit(request)) return request
  const setQuota = PrefixQuota.create({
    bytes: (keepBytes ? rule?.quota : given)?.bytes ?? 0,
    writesPerSecond: (keepWritesPerSecond ? rule?.quota : given)?.writesPerSecond ?? 0,
  })
  const problem = quotaProblem(setQuota, false)
  if (problem !== undefined) throw invalidRule(problem)
  return ChangeRuleRequest.create({ prefix, setQuota })
}

function invalidRule(problem: string): Rejection {
  return new Rejection('invalid-rule', `invalid rule: ${problem}`)
}

/** @throws Rejection `invalid-rule`, `owner-limit`, `rule-not-found`, `schema-conflict`, `schema-check-failed` */
export function* applyChangeRule(
  { auth, rules, stage, write, readable }: CommandContext,
  { request = ChangeRuleRequest.create(), settingsDigest, holdMs }: ChangeRule,
  { header: sender }: Command,
): Steps<CommandResult> {
  const error = ruleRequestError(request)
  if (error !== undefined) throw error
  const prefix = toByteString(request.prefix)
  const before = rules.get(prefix)
  const { setSchema, removeSchema, setQuota, removeQuota } = withKeptLimit(request, before)
  if ((removeSchema && !before?.schema) || (removeQuota && !before?.quota)) {
    const message = `${quotePrefix(prefix)} has no ${removeSchema ? 'schema' : 'quota'}`
    throw new Rejection('rule-not-found', message)
  }
  const rule = before ? savedRule(stage, before) : PrefixRule.create({ prefix: request.prefix })
  if (setQuota || removeQuota) rule.quota = setQuota
  else rule.schema = setSchema
  const isOwner = auth.actorOf(sender?.user, sender?.allRights) !== undefined
  const team = isOwner ? auth.teamOf(request.prefix) : undefined
  const excess = team && ownerRoomProblem(rules.all, rule, toByteString(Buffer.from(team)))
  if (excess) throw new Rejection('owner-limit', excess)
  const others = rules.all.filter((other) => other !== before)
  const problem = roomProblem(others, rule)
  if (problem !== undefined) throw invalidRule(problem)
  if (setSchema !== undefined) {
    const settings = yield* readSettings(write, readable, prefix)
    const isConflict = !digestOfSettings(settings).equals(settingsDigest)
    rules.schemaAttempted({ prefix, isConflict, holdMs })
    if (isConflict) throw new Rejection('schema-conflict')
    rule.changedRevision = readable.revision
  }
  rules.set(stage, rule)
  const header = ResponseHeader.create({ revision: readable.revision })
  return { response: ChangeRuleResponse.create({ header, quota: rule.quota }) }
}
