import type { Random } from '../../src/base/random.js'
import { seededRandom } from '../support/seeded-random.js'

export const setups = ['direct', 'nginx', 'grpc-proxy', 'etcd'] as const
export type Setup = (typeof setups)[number]

export const ttlSeconds = 2
/** Outlasts a lease, including the time that the server may take to notice its expiry. */
export const longOutageMs = ttlSeconds * 1000 + 1500
export const clientCount = 2
/** The number of keys or records that a busy application works off. */
export const backlogSize = 40

const applicationNames = ['paused', 'closing', 'busy', 'credentials'] as const
export type ApplicationName = (typeof applicationNames)[number]

const networkFaults = [
  'delay',
  'low-bandwidth',
  'resets',
  'stall',
  'drop',
  'drop-responses',
  'refuse',
  'slow-names',
  'failing-names',
  'unknown-names',
] as const
const serverFaults = ['restart', 'restart-all', 'quorum-loss', 'compaction'] as const
/** etcd serves no client before it has had a leader, and Debian's cannot raise the revision in a restore. */
const metastoreFaults = ['leaderless-member', 'restore'] as const
export type FaultName = (
  | typeof networkFaults
  | typeof serverFaults
  | typeof metastoreFaults
)[number]

export interface Fault {
  readonly name: FaultName
  readonly durationMs: number
  /** The indexes of the affected clients. */
  readonly clients: readonly number[]
  /** The index of the affected member. A network fault without one affects all. */
  readonly member?: number | undefined
}

export interface Plan {
  readonly seed: number
  readonly setup: Setup
  readonly members: number
  readonly hasAuth: boolean
  readonly hasTopics: boolean
  /** How clients are given the members: as IP addresses, as one name each, or as one name for all. */
  readonly addressing: 'addresses' | 'names' | 'one-name'
  readonly maxStreams: number | undefined
  /** Per client. */
  readonly idleWatches: number
  readonly faults: readonly Fault[]
  /** What a third client does besides the two that run the recipes. */
  readonly application?: ApplicationName
}

export function pick<T>(random: Random, items: readonly T[]): T {
  return items[random.below(items.length)] as T
}

/** The seed decides the setup and the faults. Their timing relative to requests is not reproducible. */
export function planOf(seed: number, onlySetup?: Setup): Plan {
  const random = seededRandom(seed)
  const drawn = pick(random, [...setups, 'direct', 'direct', 'direct', 'nginx'] as const)
  const setup = onlySetup ?? drawn
  const members = pick(random, [1, 3, 3])
  const addressing = pick(random, ['addresses', 'names', 'one-name'] as const)
  const maxStreams = pick(random, [undefined, 16, 32])
  const names = [
    ...networkFaults.filter((name) => addressing !== 'addresses' || !name.endsWith('-names')),
    ...serverFaults,
    ...(setup === 'etcd' ? [] : metastoreFaults),
  ]
  const hasAuth = random.below(2) === 0 && setup !== 'grpc-proxy'
  const application = applicationNames[seed % applicationNames.length]
  return {
    seed,
    application: application === 'credentials' && !hasAuth ? 'closing' : application,
    setup,
    members,
    hasAuth,
    hasTopics: setup === 'direct' || setup === 'nginx',
    addressing,
    maxStreams,
    idleWatches: setup === 'nginx' ? 150 : 40,
    faults: Array.from({ length: 2 + random.below(3) }, () => ({
      name: pick(random, names),
      durationMs: pick(random, [300, 1000, 1800, longOutageMs]),
      clients: pick(random, [[0], [1], [0, 1], [0, 1]]),
      member: pick(random, [undefined, random.below(members)]),
    })),
  }
}

export function describePlan(plan: Plan): string {
  const { setup, members, hasAuth, addressing, maxStreams, faults } = plan
  const traits = [setup, `${members} members`, addressing, hasAuth && 'auth', plan.application]
  const steps = faults.map(({ name, durationMs }) => `${name} ${durationMs} ms`)
  return `${[...traits, maxStreams && `${maxStreams} streams`].filter(Boolean).join(', ')}: ${steps.join(', ')}`
}
