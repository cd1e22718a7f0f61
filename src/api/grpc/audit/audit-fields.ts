// What an audit line says about a request. Only the fields named here are ever read, so values,
// passwords and tokens cannot reach the log, not even through a new method.

import { isUtf8 } from 'node:buffer'
import { asBuffer, fromByteString, prefixEnd, toByteString } from '../../../base/encoding/bytes.js'
import { abridge } from '../../../base/encoding/quoting.js'
import { toHexId } from '../../../base/ids.js'
import { digestOfSchema } from '../../../store/index.js'
import type {
  ChangeRuleRequest,
  ChangeUserRequest,
  KeyChange,
  LeaderKey,
  Permission,
  ResponseHeader,
  TxnRequest,
  TxnResponse,
} from '../../../wire/index.js'

/** Undefined fields are omitted from the line. */
export type AuditFields = Record<string, unknown>

export const maxNameBytes = 512
const maxListItems = 128
const permissionNames = ['read', 'write', 'readwrite']

interface KeyRange {
  readonly key?: Uint8Array | undefined
  readonly rangeEnd?: Uint8Array | undefined
}

/** The loggable fields of all requests. */
interface Request extends KeyRange {
  readonly prefix?: Uint8Array
  readonly keys?: readonly Uint8Array[]
  readonly changes?: readonly KeyChange[]
  readonly name?: string | Uint8Array
  readonly user?: string
  readonly role?: string
  readonly topic?: string
  readonly perm?: Permission
  readonly leader?: LeaderKey
  readonly id?: bigint
  readonly lease?: bigint
  readonly brokerId?: bigint
  readonly targetId?: bigint
  readonly memberId?: bigint
  readonly peerUrls?: readonly string[]
  readonly isLearner?: boolean
  readonly revision?: number
  readonly targetRevision?: number
  readonly partition?: number
  readonly partitions?: number
  readonly dryRun?: boolean
  readonly records?: readonly unknown[]
  readonly config?: readonly { readonly name: string }[]
  readonly action?: number
  readonly alarm?: number
}

/** The loggable fields of all responses. */
interface Response {
  readonly header?: ResponseHeader
  readonly id?: bigint
  readonly ttl?: number | bigint
  readonly key?: Uint8Array
  readonly leader?: LeaderKey
  readonly member?: { readonly id: bigint }
  readonly deleted?: number
  readonly revoked?: number
  readonly restored?: number
  readonly recreated?: number
  readonly skipped?: number
  readonly succeeded?: boolean
  readonly baseOffset?: number | bigint
  readonly offset?: number | bigint
}

/** Describes a request and its response. Either may be undefined. */
export function auditFields(action: string, given: unknown, result: unknown): AuditFields {
  const request: Request = given ?? {}
  const response: Response = result ?? {}
  const leader = response.leader ?? request.leader
  // An applied import names every key, as the transactions that it replaces would.
  const keys = new KeyList(response.succeeded ? request.changes?.length : undefined)
  if (action === 'KV.Txn') keys.addTxn(given ?? {}, result as TxnResponse | undefined)
  else if (action === 'Keys.Import') {
    const changes = response.succeeded === false ? [] : (request.changes ?? [])
    for (const change of changes) keys.add(change, change.isDeletion ? 'delete' : 'put')
  } else for (const range of rangesOf(request, response.key ?? leader?.key)) keys.add(range)
  const id = response.id ?? response.member?.id ?? request.id
  const isLease = action.startsWith('Lease.')
  return {
    keys: keys.items.length > 0 ? keys.items : undefined,
    omittedKeys: keys.omitted || undefined,
    ...namesOf(action, request, leader),
    permission: request.perm && permissionNames[request.perm.permType],
    lease: hexOf(isLease ? id : (request.lease ?? leader?.lease)),
    ttl: response.ttl,
    targetMember: hexOf(
      request.brokerId ?? request.targetId ?? request.memberId ?? (isLease ? undefined : id),
    ),
    peerUrls: request.peerUrls && listOf(request.peerUrls, withoutCredentials),
    isLearner: request.isLearner,
    alarm: request.alarm === undefined ? undefined : ['none', 'nospace', 'corrupt'][request.alarm],
    operation: operations[action]?.[request.action ?? 0],
    ...(action === 'Rules.Change' ? ruleFields(given ?? {}) : undefined),
    ...(action === 'Users.Change' && given ? userFields(given) : undefined),
    partition: request.partition,
    partitions: request.partitions,
    settings: request.config && listOf(request.config, ({ name }) => name),
    dryRun: request.dryRun || undefined,
    records: request.records?.length,
    offset: response.baseOffset ?? response.offset,
    targetRevision: request.targetRevision || request.revision || undefined,
    succeeded: response.succeeded,
    deleted: response.deleted,
    revoked: response.revoked,
    restored: response.restored,
    recreated: response.recreated,
    skipped: response.skipped,
    revision: response.header?.revision || undefined,
  }
}

const operations: Readonly<Record<string, readonly string[]>> = {
  'Maintenance.Alarm': ['get', 'activate', 'deactivate'],
  'Maintenance.Downgrade': ['validate', 'enable', 'cancel'],
}

const ruleChanges = {
  setSchema: 'set-schema',
  removeSchema: 'remove-schema',
  setQuota: 'set-quota',
  removeQuota: 'remove-quota',
} as const

/** A schema can contain values, so only its digest is logged. */
function ruleFields(given: Partial<ChangeRuleRequest>): AuditFields {
  const { setExpandingSchema: expanding } = given
  const request = expanding ? { ...given, setSchema: { ...expanding, expands: true } } : given
  const { setSchema, setQuota } = request
  const kinds = Object.keys(ruleChanges) as (keyof typeof ruleChanges)[]
  const kind = kinds.find((each) => request[each])
  return {
    operation: kind && ruleChanges[kind],
    schemaDigest: setSchema && digestOfSchema({ ...setSchema, exactFormats: false }),
    quotaBytes: setQuota?.bytes || undefined,
    writesPerSecond: setQuota?.writesPerSecond || undefined,
  }
}

/** Of a password, only that it was set. A binding's claims are no secret: a token must be signed. */
function userFields(request: Partial<ChangeUserRequest>): AuditFields {
  const { create, remove, binding, grant, revoke, own, disown } = request
  const permissions = (list: readonly Permission[] = []) =>
    list.length === 0
      ? undefined
      : list.slice(0, maxListItems).map(({ permType, key, rangeEnd }) => ({
          permission: permissionNames[permType],
          ...rangeFields({ key, rangeEnd }),
        }))
  const prefixes = (list: readonly string[] = []) =>
    list.length === 0 ? undefined : listOf(list, (prefix) => prefix)
  return {
    operation: remove ? 'remove' : create ? 'create' : 'update',
    login: loginOf(request),
    issuer: binding && abridge(binding.issuer, maxNameBytes),
    claims: binding && listOf(binding.claims, ({ name, value }) => `${name}=${value}`),
    grant: permissions(grant),
    revoke: permissions(revoke),
    own: prefixes(own),
    disown: prefixes(disown),
    trustTeam: request.trustTeam || undefined,
  }
}

function loginOf({
  password,
  noPassword,
  binding,
}: Partial<ChangeUserRequest>): string | undefined {
  if (binding !== undefined) return 'token'
  if (password !== undefined) return 'password'
  return noPassword === undefined ? undefined : 'certificate'
}

function rangeFields({ key, rangeEnd }: KeyRange): AuditFields {
  const end = rangeEnd?.length ? bytesFields('rangeEnd', rangeEnd) : undefined
  return { ...(key && bytesFields('key', key)), ...end }
}

function rangesOf(request: Request, ownKey: Uint8Array | undefined): readonly KeyRange[] {
  const { key, prefix, keys, perm } = request
  if (ownKey !== undefined) return [{ key: ownKey }]
  if (key !== undefined) return [request]
  if (perm !== undefined) return [perm]
  if (prefix === undefined) return Array.isArray(keys) ? keys.map((key) => ({ key })) : []
  return [{ key: prefix, rangeEnd: fromByteString(prefixEnd(toByteString(prefix)) ?? '\0') }]
}

/** A request's `name` is that of a user, role, topic, lock or election, depending on the method. */
function namesOf(action: string, request: Request, leader: LeaderKey | undefined): AuditFields {
  const { user, role, topic, name = leader?.name } = request
  const names: Record<string, string | undefined> = { user, role, topic }
  if (typeof name === 'object') return bytesFields('name', name)
  if (name !== undefined) {
    const isRole = action.startsWith('Auth.Role')
    names[action.startsWith('Topics.') ? 'topic' : isRole ? 'role' : 'user'] = name
  }
  for (const [field, text] of Object.entries(names)) {
    if (text !== undefined) names[field] = withoutToken(abridge(text, maxNameBytes))
  }
  return names
}

/** A job that swaps its arguments sends its JWT as the name. `eyJ` is `{"` in base64. */
function withoutToken(name: string): string {
  return name.replace(/eyJ[\w-]+\.eyJ.*/s, '********')
}

class KeyList {
  readonly items: AuditFields[] = []
  omitted = 0
  readonly #maxItems: number

  constructor(maxItems = maxListItems) {
    this.#maxItems = maxItems
  }

  add(range: KeyRange, op?: string): void {
    if (this.items.length === this.#maxItems) this.omitted++
    else this.items.push({ op, ...rangeFields(range) })
  }

  /** Adds the writes that ran or, without a response, every key that the transaction names. */
  addTxn(txn: Partial<TxnRequest>, response: TxnResponse | undefined): void {
    const { compare = [], success = [], failure = [] } = txn
    const branches = response ? [response.succeeded ? success : failure] : [success, failure]
    for (const branch of branches) {
      for (const [at, operation] of branch.entries()) {
        const { requestPut, requestDeleteRange, requestRange, requestTxn } = operation
        if (requestPut) this.add(requestPut, 'put')
        else if (requestDeleteRange) this.add(requestDeleteRange, 'delete')
        else if (requestTxn) this.addTxn(requestTxn, response?.responses[at]?.responseTxn)
        else if (requestRange && !response) this.add(requestRange, 'range')
      }
    }
    if (!response) for (const range of compare) this.add(range, 'compare')
  }
}

/** Text goes in `name`, other bytes in `nameBase64`. If truncated, `nameBytes` is the full length. */
function bytesFields(name: string, bytes: Uint8Array): AuditFields {
  const length = { [`${name}Bytes`]: bytes.length > maxNameBytes ? bytes.length : undefined }
  const head = asBuffer(bytes).subarray(0, maxNameBytes)
  // Truncation may split a character, which has at most three more bytes.
  const shortest = bytes.length > maxNameBytes ? maxNameBytes - 3 : head.length
  for (let end = head.length; end >= shortest; end--) {
    if (isUtf8(head.subarray(0, end))) return { [name]: head.toString('utf8', 0, end), ...length }
  }
  return { [`${name}Base64`]: head.toString('base64'), ...length }
}

function listOf<Item>(items: readonly Item[], textOf: (item: Item) => string): string[] {
  return items.slice(0, maxListItems).map((item) => abridge(textOf(item), maxNameBytes))
}

/** Stricter than `redactUrl`, which keeps `name@host` so that an error can quote an email address. */
function withoutCredentials(url: string): string {
  const at = url.lastIndexOf('@')
  const isSocketPath = /^unixs?:\/\/\/[^:]*$/.test(url.slice(0, at))
  if (at < 0 || isSocketPath) return url
  return `${/^\w{1,5}:\/\//.exec(url)?.[0] ?? ''}${url.slice(at + 1)}`
}

function hexOf(id: bigint | undefined): string | undefined {
  return id ? toHexId(BigInt.asUintN(64, id)) : undefined
}
