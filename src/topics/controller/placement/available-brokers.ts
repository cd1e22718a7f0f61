import { MetastoreError } from '../../../base/errors/errors.js'
import { isMajority } from '../../../base/majority.js'
import type { CallerOptions } from '../../../store/index.js'
import type { BrokerContext } from '../context.js'
import type { LocalBroker } from '../local-broker.js'
import type { Brokers } from '../metadata/brokers.js'
import { within } from '../within.js'

/** How long new brokers may take to come online. */
const onlineTimeoutMs = 5_000

interface Parts extends Pick<BrokerContext, 'store' | 'clock'> {
  readonly broker: LocalBroker
  readonly brokers: Brokers
}

export interface BrokerDemand {
  readonly replicationFactor: number
  /** Whether the partitions may start with fewer replicas, and gain the others later. */
  readonly mayStartShort: boolean
  readonly dryRun: boolean
}

/**
 * Returns the brokers for new partitions. Registers all voters if there are no brokers yet, and
 * waits briefly for new brokers to come online.
 * @throws MetastoreError `too-few-brokers`
 */
export async function availableBrokers(
  demand: BrokerDemand,
  parts: Parts,
  options: CallerOptions,
): Promise<bigint[]> {
  await parts.broker.metadata.until(() => true, options.signal)
  return (demand.mayStartShort ? forMajority : forAll)(demand, parts, options)
}

async function forAll(
  { replicationFactor, dryRun }: BrokerDemand,
  parts: Parts,
  options: CallerOptions,
): Promise<bigint[]> {
  const { broker, brokers } = parts
  const registered = broker.metadata.brokers.size
  let found: bigint[]
  if (registered > 0) {
    found = await untilOnline(
      registered < replicationFactor ? 0 : replicationFactor,
      parts,
      options,
    )
  } else {
    found = await brokers.voters(options)
    if (!dryRun) {
      await brokers.registerAll(options)
      found = await untilOnline(found.length, parts, options)
    }
  }
  if (found.length >= replicationFactor) return found
  const message = `replication factor ${replicationFactor} exceeds the number of online brokers (${found.length})`
  throw new MetastoreError('too-few-brokers', message)
}

/** Requires as many copies as a write needs once the partition has all that the voters can hold. */
async function forMajority(
  { replicationFactor, dryRun }: BrokerDemand,
  parts: Parts,
  options: CallerOptions,
): Promise<bigint[]> {
  const { store, broker, brokers } = parts
  const reaches = (id: bigint) => broker.reaches(id)
  const voters = await brokers.voters(options)
  const wanted = Math.min(replicationFactor, voters.length)
  const registered = [...broker.metadata.brokers].filter((id) => !store.status.wasRemoved(id))
  const isFirst = registered.length === 0
  // Members that joined after the first topic was created are not brokers yet.
  const needsMore =
    registered.length < wanted || !isMajority(registered.filter(reaches).length, wanted)
  const added = needsMore ? voters.filter((id) => !registered.includes(id) && reaches(id)) : []
  let found = [...registered.filter(reaches), ...added]
  if (!dryRun) {
    if (isFirst) await brokers.registerAll(options)
    else for (const brokerId of added) await brokers.register({ brokerId }, options)
    const awaited = isFirst ? found.length : Math.min(wanted, found.length)
    found = await untilOnline(awaited, parts, options, reaches)
  }
  if (isMajority(found.length, wanted)) return found
  const message = `too few brokers are online (${found.length}) for a majority of ${wanted} replicas: start the members that are down`
  throw new MetastoreError('too-few-brokers', message)
}

/** Returns the online brokers once there are `count`, or the time is up. */
async function untilOnline(
  count: number,
  { store, clock, broker: { metadata } }: Parts,
  options: CallerOptions,
  isUsable: (id: bigint) => boolean = () => true,
): Promise<bigint[]> {
  // A removed member appears online until its lease expires.
  const members = (await store.members()).map(({ id }) => id)
  const online = () =>
    members.filter((id) => metadata.brokers.has(id) && metadata.online.has(id) && isUsable(id))
  await within(clock, onlineTimeoutMs, options.signal, (signal) =>
    metadata.until(() => online().length >= count, signal),
  )
  return online()
}
