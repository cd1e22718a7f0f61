import { hasCode, MetastoreError } from '../base/errors/errors.js'
import { RulesService } from '../wire/generated/services.js'
import type {
  ChangeRuleRequest,
  ChangeRuleResponse,
  ListRulesRequest,
  PrefixSchema,
  RuleSummary,
} from '../wire/index.js'
import type { Rpc, RpcOptions } from './transport/rpc.js'

type Server = Pick<Rpc, 'call'>
type Options = Pick<RpcOptions, 'signal' | 'reason'>

/** The rules of the prefixes that the caller may read. etcd and earlier releases have none. */
export async function listRules(
  rpc: Server,
  request: Partial<ListRulesRequest> = {},
  { signal }: Options = {},
): Promise<readonly RuleSummary[]> {
  try {
    return (await rpc.call(RulesService.list, request, { signal, repeatable: true })).rules
  } catch (error) {
    if (hasCode(error, 'unimplemented')) return []
    throw error
  }
}

/** Whether a schema that is set now gets exact formats. */
export async function hasExactFormats(rpc: Server): Promise<boolean> {
  try {
    return (await rpc.call(RulesService.list, {}, { repeatable: true })).exactFormats
  } catch (error) {
    if (hasCode(error, 'unimplemented')) return false
    throw error
  }
}

/** @throws MetastoreError `rule-not-found`, `permission-denied`, `unimplemented` */
export async function getSchema(
  rpc: Server,
  prefix: Buffer,
  { signal }: Options = {},
): Promise<PrefixSchema> {
  const read = rpc.call(RulesService.getSchema, { prefix }, { signal, repeatable: true })
  const { schema } = await read.catch(explainUnimplemented)
  if (schema === undefined) throw new MetastoreError('rule-not-found')
  return schema
}

/**
 * @throws MetastoreError `invalid-rule`, `rule-not-found`, `schema-violation`,
 * `schema-check-failed`, `not-capable`, `permission-denied`, `unimplemented`
 */
export async function changeRule(
  rpc: Server,
  request: Partial<ChangeRuleRequest>,
  { signal, reason }: Options = {},
): Promise<ChangeRuleResponse> {
  const { setSchema, ...others } = request
  const sent = setSchema?.expands ? { ...others, setExpandingSchema: setSchema } : request
  const change = rpc.call(RulesService.change, sent, { signal, reason })
  const explained = change.catch(explainUnimplemented).catch(explainDenial)
  return setSchema?.expands ? explained.catch(explainExpanding) : explained
}

/** A 0.11.0 member sees a request without a change. */
function explainExpanding(error: unknown): never {
  if (!hasCode(error, 'invalid-rule')) throw error
  const message = `${error.message}; note that --expand needs metastore 0.12.0 or later on every member`
  throw new MetastoreError(error.code, message, { cause: error })
}

function explainDenial(error: unknown): never {
  if (!hasCode(error, 'permission-denied')) throw error
  const message = `${error.message}; changing a schema or a quota needs the root role, or owning a wider prefix: an owner of "a/" can change those of "a/b/", but not of "a/" itself`
  throw new MetastoreError(error.code, message, { cause: error })
}

function explainUnimplemented(error: unknown): never {
  if (!hasCode(error, 'unimplemented')) throw error
  const message = 'this server has no schemas or prefix quotas: they need metastore 0.11.0 or later'
  throw new MetastoreError(error.code, message, { cause: error })
}
