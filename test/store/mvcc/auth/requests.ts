import * as fc from 'fast-check'
import type { Caller } from '../../../../src/base/caller.js'
import type { Store } from '../../../../src/store/index.js'
import {
  Compare,
  DeleteRangeRequest,
  type Permission,
  PermissionType,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../../src/wire/index.js'
import type { ModelRange } from '../../../sim/check/model-values.js'
import type { UserPermissions } from '../../../sim/check/permissions.js'
import { bytes } from '../../../support/requests.js'

export const letters = ['a', 'b', 'c', 'd', 'e']
export const leases = [1n, 2n, 3n]
export const users = ['root', 'ann', 'bob', 'eve']
export const roles = ['one', 'two']

/** A user request and its expected outcome under the model. */
export interface Request {
  /** Description for failure messages. */
  readonly what: string
  readonly ask: (store: Store, options: { readonly caller: Caller }) => Promise<unknown>
  readonly isAllowed: (rights: UserPermissions, user: string) => boolean
}

const letter = fc.constantFrom(...letters)
const lease = fc.constantFrom(...leases)

/** Single keys and bounded, open-ended and empty ranges. */
/** Never reversed: etcd's rule for those depends on its data structure, and reversed-ranges.test.ts covers it. */
export const range: fc.Arbitrary<ModelRange> = fc
  .record({
    key: letter,
    rangeEnd: fc.constantFrom('', '', '\0', 'b', 'c', 'd', 'f'),
  })
  .map(({ key, rangeEnd }) => ({
    key,
    rangeEnd: rangeEnd >= 'a' && rangeEnd < key ? key : rangeEnd,
  }))

export const bytesOf = ({ key, rangeEnd }: ModelRange): Pick<Permission, 'key' | 'rangeEnd'> => ({
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
})

export const permission: fc.Arbitrary<Permission> = fc
  .tuple(range, fc.constantFrom(...Object.values(PermissionType)))
  .map(([keys, permType]) => ({ ...bytesOf(keys), permType }))

const put = fc
  .record({
    key: letter.map(bytes),
    lease: fc.oneof({ arbitrary: fc.constant(0n), weight: 2 }, lease),
    prevKv: fc.boolean(),
    ignoreValue: fc.boolean(),
  })
  .map(PutRequest.create)

const deletion = fc
  .tuple(range, fc.boolean())
  .map(([keys, prevKv]) => DeleteRangeRequest.create({ ...bytesOf(keys), prevKv }))

const reading = fc
  .tuple(range, fc.boolean(), fc.boolean())
  .map(([keys, serializable, countOnly]) => {
    return RangeRequest.create({ ...bytesOf(keys), serializable, countOnly })
  })

const compare = range.map((keys) => Compare.create({ ...bytesOf(keys), version: 1 }))

const { txn } = fc.letrec<{ txn: TxnRequest; operation: RequestOp }>((tie) => ({
  txn: fc
    .record({
      compare: fc.array(compare, { maxLength: 1 }),
      success: fc.array(tie('operation'), { maxLength: 2 }),
      failure: fc.array(tie('operation'), { maxLength: 1 }),
    })
    .map(TxnRequest.create),
  operation: fc
    .oneof(
      { maxDepth: 2 },
      reading.map((requestRange) => ({ requestRange })),
      put.map((requestPut) => ({ requestPut })),
      deletion.map((requestDeleteRange) => ({ requestDeleteRange })),
      tie('txn').map((requestTxn) => ({ requestTxn })),
    )
    .map(RequestOp.create),
}))

/** Read-only transactions bypass the log. */
const readingTxn = fc
  .tuple(fc.array(compare, { maxLength: 1 }), fc.array(reading, { minLength: 1, maxLength: 2 }))
  .map(([compared, ranges]) => {
    const success = ranges.map((requestRange) => RequestOp.create({ requestRange }))
    return TxnRequest.create({ compare: compared, success })
  })

const textOf = ({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): ModelRange => ({
  key: key.toString('latin1'),
  rangeEnd: rangeEnd.toString('latin1'),
})

/** Defines a request type: how to send it and whether it should be permitted. */
function kind<Value>(
  name: string,
  values: fc.Arbitrary<Value>,
  ask: (store: Store, value: Value, options: { readonly caller: Caller }) => Promise<unknown>,
  isAllowed: (rights: UserPermissions, value: Value, user: string) => boolean,
): fc.Arbitrary<Request> {
  return values.map((value) => ({
    what: `${name} ${describe(value)}`,
    ask: (store, options) => ask(store, value, options),
    isAllowed: (rights, user) => isAllowed(rights, value, user),
  }))
}

function describe(value: unknown): string {
  return JSON.stringify(value, (_name, part) => {
    if (typeof part === 'bigint') return Number(part)
    if (part?.type === 'Buffer') return Buffer.from(part.data).toString('latin1')
    return part === undefined || part === false || part?.length === 0 ? undefined : part
  })
}

async function readAll(stream: AsyncIterable<unknown>): Promise<void> {
  for await (const _piece of stream);
}

export const request: fc.Arbitrary<Request> = fc.oneof(
  kind(
    'range',
    reading,
    (store, value, options) => store.range(value, options),
    (rights, value) => rights.mayRead(textOf(value)),
  ),
  kind(
    'stream',
    range,
    (store, value, options) => readAll(store.rangeStream(bytesOf(value), options)),
    (rights, value) => rights.mayRead(value),
  ),
  kind(
    'put',
    put,
    (store, value, options) => store.put(value, options),
    (rights, value) => rights.mayPut(value),
  ),
  kind(
    'delete',
    deletion,
    (store, value, options) => store.deleteRange(value, options),
    (rights, value) => rights.mayDelete(value),
  ),
  {
    weight: 3,
    arbitrary: kind(
      'txn',
      fc.oneof({ arbitrary: txn, weight: 3 }, readingTxn),
      (store, value, options) => store.txn(value, options),
      (rights, value) => rights.mayTxn(value),
    ),
  },
  kind(
    'grant lease',
    lease,
    (store, id, options) => store.leaseGrant({ id, ttl: 1000 }, options),
    (rights) => rights.exists,
  ),
  kind(
    'revoke lease',
    lease,
    (store, id, options) => store.leaseRevoke({ id }, options),
    (rights, id) => rights.exists && rights.mayWriteLease(id),
  ),
  kind(
    'renew lease',
    lease,
    (store, id, options) => store.leaseKeepAlive({ id }, options),
    (rights, id) => rights.exists && rights.mayWriteLease(id),
  ),
  kind(
    'time to live',
    fc.record({ id: lease, keys: fc.boolean() }),
    (store, value, options) => store.leaseTimeToLive(value, options),
    (rights, { id, keys }) => !keys || rights.mayReadLease(id),
  ),
  kind(
    'list leases',
    fc.constant(leases),
    (store, _leases, options) => store.leaseLeases(options),
    (rights, all) => all.every((id) => rights.mayReadLease(id)),
  ),
  kind(
    'compact',
    fc.constant(1),
    (store, revision, options) => store.compact({ revision }, options),
    (rights) => rights.mayAdminister,
  ),
  kind(
    'turn authentication on',
    fc.constant({}),
    ({ auth }, enable, options) => auth.change({ enable }, options),
    (rights) => rights.mayAdminister,
  ),
  kind(
    'show user',
    fc.constantFrom(...users),
    ({ auth }, name, options) => auth.user(name, options),
    (rights, name, user) => rights.mayAdminister || name === user,
  ),
  kind(
    'show role',
    fc.constantFrom(...roles),
    ({ auth }, name, options) => auth.role(name, options),
    (rights, name) => rights.mayAdminister || rights.hasRole(name),
  ),
)
