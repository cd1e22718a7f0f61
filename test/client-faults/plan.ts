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
/** etcd serves no client before it has had a leader, and Debian's cannot bump the revision in a restore. */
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
  /**
   * For a restore. Without a bump, the revision that clients find is lower than before (`rewound`),
   * or new writes have already passed it (`reused`). Default: `bumped`.
   */
  readonly revisions?: 'bumped' | 'rewound' | 'reused'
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

/** The indexes of a mirror run's networks, which faults take as clients. */
export const mirrorLinks = { source: 0, destination: 1, writer: 2 }

/** `setup` and `members` describe the source. */
export interface MirrorPlan extends Plan {
  /** Whether only a prefix is copied, so that some revisions bring no event. */
  readonly hasPrefix: boolean
  /** How the mirror is cut off from its source while it reports zero revisions behind. */
  readonly cutOff: 'stall' | 'drop' | 'drop-responses' | 'refuse'
  /** The mirror is stopped during this fault, or else while it can reach both sides. */
  readonly stoppedDuring?: Fault | undefined
}

/** Each destroys history that the mirror relies on. Four consecutive odd seeds cover them all. */
const historyFaults = [
  { name: 'compaction' },
  { name: 'restore', revisions: 'reused' },
  { name: 'restore', revisions: 'bumped' },
  { name: 'restore', revisions: 'rewound' },
] as const

/** Takes up to two faults from the seed's plan for the recipes, and adds one that destroys history. */
export function mirrorPlanOf(seed: number, setup: Setup = 'etcd'): MirrorPlan {
  const { application: _, ...plan } = planOf(seed, setup)
  const random = seededRandom(-seed)
  const { source, destination } = mirrorLinks
  const outages = ['stall', 'drop', 'drop-responses', 'refuse'] as const
  const faults = plan.faults.slice(0, 2).toSpliced(random.below(3), 0, {
    ...historyFaults[(seed >> 1) % historyFaults.length],
    durationMs: 1000,
    clients: [source],
  })
  const stoppedDuring = {
    name: pick(random, [...outages, 'delay', 'resets'] as const),
    durationMs: pick(random, [1000, longOutageMs]),
    clients: [pick(random, [source, destination])],
  }
  return {
    ...plan,
    hasTopics: false,
    faults,
    cutOff: pick(random, outages),
    stoppedDuring: pick(random, [undefined, stoppedDuring, stoppedDuring]),
    hasPrefix: random.below(2) === 0,
  }
}

export function describeMirrorPlan(plan: MirrorPlan): string {
  const stop = plan.stoppedDuring ? `, stopped during ${describeFault(plan.stoppedDuring)}` : ''
  return `${plan.hasPrefix ? 'prefix, ' : ''}${describePlan(plan)}, cut off by ${plan.cutOff}${stop}`
}

function describeFault({ name, durationMs, revisions }: Fault): string {
  return revisions ? `${name} (${revisions})` : `${name} ${durationMs} ms`
}

export function describePlan(plan: Plan): string {
  const { setup, members, hasAuth, addressing, maxStreams, faults } = plan
  const traits = [setup, `${members} members`, addressing, hasAuth && 'auth', plan.application]
  const steps = faults.map(describeFault)
  return `${[...traits, maxStreams && `${maxStreams} streams`].filter(Boolean).join(', ')}: ${steps.join(', ')}`
}
