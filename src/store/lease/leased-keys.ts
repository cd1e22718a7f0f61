import { type Caller, program } from '../../base/caller.js'
import { fromByteString, toByteString } from '../../base/encoding/bytes.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { LeasedKeys, type LeasedRequest, LeasedResponse } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { singleKey } from '../mvcc/index.js'
import type { CallerOptions } from '../store.js'

const maxKeysOfLease = 20
const maxTextBytes = 1024
/** Yield after scanning this many leases and keys, which takes a few milliseconds. */
const seenPerTurn = 2000
const allKeys = { start: '\0', end: undefined }

type LeasedParts = Pick<StoreContext, 'state' | 'node' | 'headers' | 'reads'>

/** See {@link Store.leased}. Leases are read one by one, not from a consistent snapshot. */
export async function readLeased(
  { state, node, headers, reads }: LeasedParts,
  request: LeasedRequest,
  options: CallerOptions,
): Promise<LeasedResponse> {
  const { limit, skip, lease: wanted, withoutBrokers } = request
  if (Buffer.byteLength(request.text) > maxTextBytes) {
    throw new MetastoreError(
      'request-too-large',
      `the search text is longer than ${maxTextBytes} bytes`,
    )
  }
  const text = request.text.toLowerCase()
  const { caller } = options
  const { pause } = reads.turnsOf(options)
  await node.readIndex(options)
  state.keyValues.auth.require(caller, 'user')
  const leases: LeasedKeys[] = []
  const queues = new Set<string>()
  let count = 0
  let seen = 0
  await pause()
  for (const lease of state.keyValues.leases.ids()) {
    if (wanted !== 0n && lease !== wanted) continue
    const attached = await state.betweenEntries(() => state.readsOf(program).attachedKeys(lease))
    const isOmitted = withoutBrokers && isOfBroker(attached)
    const user = visibleUser(state, caller, lease)
    const visible = isOmitted ? undefined : visibleKeys(state, caller, attached, user)
    const keys = visible && matchesFirst(lease, user, visible, text)
    if (keys !== undefined && ++count > skip && leases.length < limit) {
      leases.push(
        LeasedKeys.create({ lease, keys: keys.slice(0, maxKeysOfLease), count: keys.length, user }),
      )
    }
    for (const name of queuesOf(lease, keys ?? [])) if (queues.size <= limit) queues.add(name)
    seen += 1 + attached.length
    if (seen < seenPerTurn) continue
    seen = 0
    await pause()
  }
  return LeasedResponse.create({
    header: headers.now(),
    leases,
    count,
    queues: [...queues].slice(0, limit).sort().map(fromByteString),
    moreQueues: queues.size > limit,
  })
}

/** Empty if the lease has no user, or the caller may not see it. */
function visibleUser(
  { keyValues: { auth, leases } }: StoreContext['state'],
  caller: Caller,
  lease: bigint,
): string {
  const { user = '' } = leases.get(lease) ?? {}
  return auth.maySeeUser(caller, user) ? user : ''
}

/**
 * Returns undefined if the lease must be hidden from the caller. Its ID alone is enough to revoke a
 * lease without keys.
 */
function visibleKeys(
  { keyValues: { auth } }: StoreContext['state'],
  caller: Caller,
  attached: Buffer[],
  user: string,
): Buffer[] | undefined {
  if (auth.mayRead(caller, allKeys)) return attached
  const keys = attached.filter((key) => auth.mayRead(caller, singleKey(toByteString(key))))
  return keys.length === 0 && user === '' ? undefined : keys
}

/** Returns undefined if neither the ID, the user nor a key contains `text`, which is in lower case. */
function matchesFirst(
  lease: bigint,
  user: string,
  keys: Buffer[],
  text: string,
): Buffer[] | undefined {
  if (text === '' || toHexId(BigInt.asUintN(64, lease)).padStart(16, '0').includes(text))
    return keys
  if (user.toLowerCase().includes(text)) return keys
  const { matching, others = [] } = Object.groupBy(keys, (key) =>
    key.toString().toLowerCase().includes(text) ? 'matching' : 'others',
  )
  return matching?.concat(others)
}

/** Other keys under `__metastore/` that have a lease are user keys. */
function isOfBroker(keys: readonly Buffer[]): boolean {
  const heartbeat = /^__metastore\/online\/[0-9a-f]{16}$/
  return keys.length > 0 && keys.every((key) => heartbeat.test(toByteString(key)))
}

/** Every holder or waiter of a lock or election has the key `<name>/<lease ID in hex>`. */
function queuesOf(lease: bigint, keys: readonly Buffer[]): string[] {
  const end = `/${lease.toString(16)}`
  return keys
    .map((key) => toByteString(key))
    .filter((key) => key.endsWith(end))
    .map((key) => key.slice(0, -end.length))
}
