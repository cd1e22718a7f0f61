import { Mutex } from '../base/async/mutex.js'
import { asProgram, topicController } from '../base/caller.js'
import { quote } from '../base/encoding/quoting.js'
import { configurationError, hasCode, MetastoreError, messageOf } from '../base/errors/errors.js'
import { isUint8Array } from '../base/runtime/realm.js'
import { monotonicMs, sleep } from '../base/time/timers.js'
import type { SetupStore, StoreRules } from '../store/index.js'
import type { ProgramStore } from '../store/serving/wrap-store.js'
import { AlarmAction, isCreatedAt, PutRequest, putOp } from '../wire/index.js'
import { OptionRules, type RuleOptions, removeAllRules } from './rule-options.js'

/** Keys and values. Strings and bytes are stored as is, and anything else as JSON. */
export type Seed = Readonly<Record<string, unknown>>

/** The puts of a seed, divided into transactions that a server accepts. */
type SeedTransactions = readonly (readonly PutRequest[])[]

interface SeedLimits {
  /** Operations in one transaction. */
  readonly maxTxnOps: number
  /** Size of an encoded transaction. */
  readonly maxRequestBytes: number
}

/** Upper bound on the encoding overhead of an operation or request. */
const encodingOverheadBytes = 32
/**
 * Keys deleted per request. Larger batches would block the server and produce messages too large
 * for watchers.
 */
const deleteBatchSize = 5000
/** Leases revoked at the same time. */
const revokeBatchSize = 1000
/** How long a reset waits for slow watchers before compacting their unread history. */
const watchersTimeoutMs = 1000
const watchersPollMs = 1

/** Allows deleting topic and broker metadata too. */
const asTopicController = { caller: topicController }
const firstKey = Buffer.of(0)
/** Range end that selects all keys from the start key onward. */
const noEnd = Buffer.of(0)

/** Includes the comparison that guards the put. */
function sizeOf(put: PutRequest): number {
  return PutRequest.encode(put).length + put.key.length + 2 * encodingOverheadBytes
}

function seedTransactions(seed: Seed, limits: SeedLimits): SeedTransactions {
  const transactions: PutRequest[][] = []
  let sizeBytes = Number.POSITIVE_INFINITY
  for (const [key, value] of Object.entries(seed)) {
    const put = PutRequest.create({ key: Buffer.from(key), value: seedValue(key, value) })
    const putBytes = sizeOf(put)
    const last = transactions.at(-1)
    const fits = sizeBytes + putBytes <= limits.maxRequestBytes
    if (last !== undefined && fits && last.length < limits.maxTxnOps) {
      last.push(put)
      sizeBytes += putBytes
    } else {
      transactions.push([put])
      sizeBytes = encodingOverheadBytes + putBytes
    }
  }
  return transactions
}

/**
 * The initial keys and rules of a server, which a reset restores.
 * @internal
 */
export class SeedData {
  readonly rules: OptionRules
  readonly #transactions: SeedTransactions
  readonly #maxRequestBytes: number
  readonly #resetting = new Mutex()
  #isDue = false

  /** @throws MetastoreError `configuration-invalid` for a value that JSON cannot represent */
  constructor(
    { seed = {}, ...rules }: RuleOptions & { readonly seed?: Seed | undefined },
    limits: SeedLimits,
  ) {
    this.rules = new OptionRules(rules)
    this.#transactions = seedTransactions(seed, limits)
    this.#maxRequestBytes = limits.maxRequestBytes
  }

  /**
   * Settles whether the seed is due. Call it before clients are served, as their writes would make the
   * cluster look used.
   * @param isKept whether the data would outlive a failed start, and so hide a corrected seed
   * @throws MetastoreError `request-too-large`, and the errors of {@link OptionRules.check}
   */
  async prepare(store: SetupStore, caughtUp: Promise<void>, isKept: boolean): Promise<void> {
    const revision = async (): Promise<number> =>
      (await store.range({ key: firstKey, serializable: true }, asProgram)).header?.revision ?? 0
    if (this.#transactions.length === 0 || (await revision()) > 1) return
    await caughtUp
    // Each transaction adds a revision to the first, so another member has finished by then.
    if ((await revision()) > this.#transactions.length) return
    if (isKept) await this.#check()
    this.#isDue = true
  }

  /** Seeds a new cluster. Its other members do so too, and their programs may already be writing. */
  async writeIfDue(store: ProgramStore): Promise<void> {
    if (!this.#isDue) return
    for (const puts of this.#transactions) {
      const compare = puts.map(({ key }) => isCreatedAt(key, 0))
      await store.txn({ compare, success: puts.map(putOp) }, asProgram)
    }
  }

  async #check(): Promise<void> {
    const puts = this.#transactions.flat()
    const large = puts.find((put) => encodingOverheadBytes + sizeOf(put) > this.#maxRequestBytes)
    if (large !== undefined) {
      const message = `seed: the value of ${quote(`${large.key}`)} does not fit in a request of ${this.#maxRequestBytes} bytes; raise maxRequestBytes`
      throw new MetastoreError('request-too-large', message)
    }
    await this.rules.check(puts)
  }

  async write(store: ProgramStore): Promise<void> {
    for (const puts of this.#transactions) await store.txn({ success: puts.map(putOp) }, asProgram)
  }

  /**
   * Deletes everything, rewrites the seed and sets the rules. `members` are the stores of all members;
   * see {@link emptyStore}. Concurrent calls run sequentially.
   */
  reset(
    store: ProgramStore,
    members: readonly ProgramStore[],
    storedRules: StoreRules,
  ): Promise<void> {
    return this.#resetting.run(async () => {
      await deactivateAlarms(store)
      await removeAllRules(storedRules)
      await emptyStore(store, members)
      await this.write(store)
      await this.rules.set(storedRules)
    })
  }
}

/**
 * Deletes all keys and leases, then compacts the history once the watchers of all `members`
 * have received the deletions or a timeout expires.
 */
async function emptyStore(store: ProgramStore, members: readonly ProgramStore[]): Promise<void> {
  await revokeLeases(store)
  const revision = await deleteKeys(store)
  const deadlineMs = monotonicMs() + watchersTimeoutMs
  while (!members.every((member) => hasNotified(member, revision)) && monotonicMs() < deadlineMs) {
    await sleep(watchersPollMs)
  }
  try {
    await store.compact({ revision }, asProgram)
  } catch (error) {
    if (!hasCode(error, 'compacted')) throw error
  }
}

function seedValue(key: string, value: unknown): Buffer {
  if (key === '') throw configurationError('seed: a key must not be empty')
  if (typeof value === 'string') return Buffer.from(value)
  if (isUint8Array(value)) return Buffer.from(value)
  let json: string | undefined
  try {
    json = JSON.stringify(value)
  } catch (error) {
    throw configurationError(
      `seed: the value of ${quote(key)} is not JSON-serializable: ${messageOf(error)}`,
    )
  }
  if (json === undefined) {
    throw configurationError(
      `seed: the value of ${quote(key)} has type ${typeof value}, which is not JSON-serializable`,
    )
  }
  return Buffer.from(json)
}

/** An active alarm would block the writes that follow. */
async function deactivateAlarms(store: ProgramStore): Promise<void> {
  const { alarms } = await store.alarm({}, asProgram)
  for (const alarm of alarms)
    await store.alarm({ action: AlarmAction.DEACTIVATE, ...alarm }, asProgram)
}

async function revokeLeases(store: ProgramStore): Promise<void> {
  const { leases } = await store.leaseLeases(asProgram)
  for (let from = 0; from < leases.length; from += revokeBatchSize) {
    const batch = leases.slice(from, from + revokeBatchSize)
    await Promise.all(batch.map(({ id }) => revoke(store, id)))
  }
}

/** Ignores a lease that has already expired or been revoked. */
async function revoke(store: ProgramStore, id: bigint): Promise<void> {
  try {
    await store.leaseRevoke({ id }, asProgram)
  } catch (error) {
    if (!hasCode(error, 'lease-not-found')) throw error
  }
}

/** Deletes all existing keys. Returns the revision of the last deletion. */
async function deleteKeys(store: ProgramStore): Promise<number> {
  const all = { key: firstKey, rangeEnd: noEnd }
  const { count } = await store.range({ ...all, countOnly: true }, asProgram)
  let from: Buffer = firstKey
  for (let left = count; left > deleteBatchSize; left -= deleteBatchSize) {
    const limit = deleteBatchSize + 1
    const { kvs } = await store.range(
      { key: from, rangeEnd: noEnd, limit, keysOnly: true },
      asProgram,
    )
    const next = kvs[deleteBatchSize]?.key
    if (next === undefined) break
    await store.deleteRange({ key: from, rangeEnd: next }, asTopicController)
    from = next
  }
  const { header } = await store.deleteRange({ key: from, rangeEnd: noEnd }, asTopicController)
  return header?.revision ?? 0
}

/** Whether all watchers of a member have received the events up to `revision`. */
function hasNotified(store: ProgramStore, revision: number): boolean {
  return store.header().revision >= revision && store.watchStatus().behind === 0
}
