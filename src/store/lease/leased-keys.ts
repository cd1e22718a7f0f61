import { type Caller, program } from '../../base/caller.js'
import { fromByteString, toByteString } from '../../base/encoding/bytes.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { maskSecrets } from '../../domain/keys/secrets.js'
import { LeasedKeys, type LeasedRequest, LeasedResponse, RangeRequest } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { singleKey } from '../mvcc/index.js'
import type { CallerOptions } from '../store.js'

const maxKeysOfLease = 20
const maxKeysOfNamedLease = 20_000
const maxTextBytes = 1024
/** Bounds the time that masking one value takes. */
const maxSearchedValueBytes = 16 * 1024
/** Reading this much of a value takes about as long as visiting a key. */
const bytesPerSeen = 256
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
  const see = async (weight: number) => {
    seen += weight
    if (seen < seenPerTurn) return
    seen = 0
    await pause()
  }
  const matches = async (key: Buffer) => {
    if (contains(key.toString(), text)) return true
    const { keyValues } = await state.readsOf(caller).range(RangeRequest.create({ key }))
    const value = keyValues[0]?.value
    await see(1 + (value?.length ?? 0) / bytesPerSeen)
    return value !== undefined && showsText(key, value, text)
  }
  const maxKeys = wanted === 0n ? maxKeysOfLease : maxKeysOfNamedLease
  await pause()
  for (const lease of state.keyValues.leases.ids()) {
    if (wanted !== 0n && lease !== wanted) continue
    const attached = await state.betweenEntries(() => state.readsOf(program).attachedKeys(lease))
    const isOmitted = withoutBrokers && isOfBroker(attached)
    const user = visibleUser(state, caller, lease)
    const visible = isOmitted ? undefined : visibleKeys(state, caller, attached, user)
    const keys =
      visible && (isNamedBy(text, lease, user) ? visible : await matchesFirst(visible, matches))
    if (keys !== undefined && ++count > skip && leases.length < limit) {
      leases.push(
        LeasedKeys.create({ lease, keys: keys.slice(0, maxKeys), count: keys.length, user }),
      )
    }
    for (const name of queuesOf(lease, keys ?? [])) if (queues.size <= limit) queues.add(name)
    await see(1 + attached.length)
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

/** `text` is in lower case. */
function contains(whole: string, text: string): boolean {
  return whole.toLowerCase().includes(text)
}

function isNamedBy(text: string, lease: bigint, user: string): boolean {
  return contains(user, text) || toHexId(BigInt.asUintN(64, lease)).padStart(16, '0').includes(text)
}

/** Skips secrets, because a match would reveal what the web UI masks. */
function showsText(key: Buffer, bytes: Buffer, text: string): boolean {
  if (bytes.length > maxSearchedValueBytes) return false
  const value = bytes.toString()
  return contains(value, text) && contains(maskSecrets(key.toString(), value) ?? value, text)
}

/** Returns undefined if no key matches. */
async function matchesFirst(
  keys: readonly Buffer[],
  matches: (key: Buffer) => Promise<boolean>,
): Promise<Buffer[] | undefined> {
  const matching: Buffer[] = []
  const others: Buffer[] = []
  for (const key of keys) ((await matches(key)) ? matching : others).push(key)
  return matching.length === 0 ? undefined : matching.concat(others)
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
