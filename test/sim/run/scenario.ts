import type { MergeTuning } from '../../../src/archive/format/index.js'
import type { Random } from '../../../src/base/random.js'
import { seededRandom } from '../../support/seeded-random.js'
import { type BucketConditions, bucketUrl } from '../world/bucket.js'
import { type NetworkConditions, reliableNetwork } from '../world/network.js'

/** The available faults. Each is enabled or disabled per run. */
export const faults = [
  'crash',
  'power-loss',
  'close',
  'pause',
  'isolate',
  'partition',
  'one-way-partition',
  'sync-error',
  'full-disk',
  'transfer',
  'crash-after-vote',
  'isolate-except-in-flight',
] as const

export type Fault = (typeof faults)[number]

/** The client operations. Each has a weight, which may be 0. */
export const clientActions = [
  'put',
  'delete',
  'txn',
  'read',
  'read-all',
  'serializable',
  'read-past',
  'compact',
  'lease',
] as const

export type ClientAction = (typeof clientActions)[number]

/** The parameters of one run. */
export interface Scenario {
  /** The names of the initial members. */
  readonly members: readonly string[]
  readonly engines: readonly ('memory' | 'own')[]
  readonly clients: number
  readonly watchers: number
  readonly keys: number
  readonly valueBytes: number
  readonly thinkMs: number
  /** Clients abandon requests after this time. */
  readonly clientTimeoutMs: number
  readonly weights: Readonly<Record<ClientAction, number>>
  readonly conditions: NetworkConditions
  readonly faults: readonly Fault[]
  /** The approximate time between faults. */
  readonly faultIntervalMs: number
  readonly faultPhaseMs: number
  readonly flipsBits: boolean
  readonly leaseCheckpoints: boolean
  readonly requestTimeoutMs: number
  readonly segmentBytes: number
  readonly snapshotThresholdBytes: number
  /**
   * The number of entries a leader keeps for lagging followers. Fewer entries cause more snapshots.
   */
  readonly catchUpEntries: number
  /** The size of the WAL segments kept for followers that are further behind. */
  readonly catchUpBytes: number
  /** Whether the first leader is predetermined rather than contested. */
  readonly initialElectionTickAdvance: boolean
  /** The maximum time a member spends restoring a snapshot after its last chunk. */
  readonly maxRestoreMs: number
  /** Whether clients authenticate as users with changing permissions. */
  readonly auth: boolean
  /** Whether members are added, promoted and removed. */
  readonly changesMembers: boolean
  /** Whether learners are promoted automatically. */
  readonly autoPromote: boolean
  /** The maximum clock drift of a member, in either direction. */
  readonly driftPerThousand: number
  /**
   * Whether the initial members start on an older release and are upgraded at a later restart. Some
   * are temporarily rolled back.
   */
  readonly mixedVersions: boolean
  /** Whether the members compare their hashes. */
  readonly checksCorruption: boolean
  /**
   * Whether one member loses its disk and is replaced. Never combined with other membership
   * changes, which could cost the quorum.
   */
  readonly losesDisk: boolean
  /**
   * Whether requests yield after every key, as large ones do after 1,000. Any fault may occur
   * during the pause.
   */
  readonly pausesAmidRequests: boolean
  /** Whether disk syncs stall for seconds at a time. */
  readonly stallsDisks: boolean
  /** Whether opens and reads sometimes fail, and scans skip rows. */
  readonly failsReads: boolean
  /** Whether members are told that a running peer has refused a connection. */
  readonly refusesFalsely: boolean
  /** Whether the connections between running members are refused or dropped in one direction. */
  readonly blocksConnections: boolean
  /**
   * If set, writes go through the client port and are retried by the Go client's rules, and a member that shuts down
   * gives them this long to finish.
   */
  readonly shutdownGraceMs: number | undefined
  /** Whether the members write scheduled backups. */
  readonly writesBackups: boolean
  /** If set, the members write a continuous backup to a shared bucket instead. */
  readonly archive: ArchiveScenario | undefined
  /** How long a starting member waits for a leader before it serves clients. */
  readonly waitForLeaderMs: number
  /** Whether faults begin before the initial members have bootstrapped. */
  readonly disturbsBootstrap: boolean
  /** Whether a client reads revision info and makes rollbacks during the faults. */
  readonly usesHistory: boolean
  /** Whether prefixes get schemas and quotas. Never drawn: `--rules` adds it to a seed's scenario. */
  readonly prefixRules?: boolean
  /**
   * An initial member whose wall clock jumps and stays wrong. Ignored unless the cluster keeps three
   * or more members, because the others could not outvote it.
   */
  readonly wrongClock: WrongClock | undefined
}

export interface ArchiveScenario {
  readonly conditions: BucketConditions
  /** The longest time for which machines cannot reach the bucket. 0 for no outages. */
  readonly maxOutageMs: number
  /** The time between snapshots. */
  readonly everyMs: number
  readonly retentionMs: number
  readonly runSegments: number
  /** Undefined for the defaults, with which a run is too short to merge segments. */
  readonly merge?: MergeTuning | undefined
  /** The memory for entries that are not archived yet. Older ones are read from the WAL. */
  readonly appliedLogBytes: number
}

interface WrongClock {
  readonly member: string
  readonly fromMs: number
  readonly offsetMs: number
  /** If set, every member's clock is wrong, and is corrected at this time. */
  readonly correctedAtMs?: number
}

export const electionTimeoutMs = 1000
const tickMs = 100
export const progressIntervalMs = 2000
export const clusterToken = 'simulation'

/** The flags that all members of a run share. */
export function flagsOf(scenario: Scenario): string[] {
  return [
    `--initial-cluster-token=${clusterToken}`,
    `--heartbeat-interval=${tickMs}`,
    `--election-timeout=${electionTimeoutMs}`,
    `--initial-election-tick-advance=${scenario.initialElectionTickAdvance}`,
    `--wait-cluster-ready-timeout=${scenario.waitForLeaderMs}ms`,
    `--watch-progress-notify-interval=${progressIntervalMs}ms`,
    `--snapshot-catchup-entries=${scenario.catchUpEntries}`,
    `--feature-gates=LeaseCheckpoint=${scenario.leaseCheckpoints}`,
    `--auto-promote=${scenario.autoPromote}`,
    '--max-learners=2',
    '--max-request-bytes=100000',
    // Small, so that many rows must be read from the engine.
    '--row-cache-bytes=16384',
    `--corrupt-check-time=${scenario.checksCorruption ? '1500ms' : '0s'}`,
    `--compact-hash-check-time=${scenario.checksCorruption ? '700ms' : '1h'}`,
    ...backupFlags(scenario),
  ]
}

function backupFlags({ archive, writesBackups }: Scenario): string[] {
  if (archive === undefined) {
    return writesBackups
      ? [
          '--backup-directory=/backups',
          '--backup-every=3s',
          '--backup-keep=2',
          '--backup-continuous=false',
          '--restore-if-empty=false',
        ]
      : []
  }
  return [
    `--backup-directory=${bucketUrl}`,
    '--backup-continuous',
    '--restore-if-empty=false',
    '--backup-segment-interval=300ms',
    `--backup-every=${archive.everyMs}ms`,
    `--backup-retention=${archive.retentionMs}ms`,
  ]
}

/**
 * Derives a scenario from its seed. Most runs disable many features, so that the rest are exercised
 * more heavily.
 */
export function drawScenario(seed: number, memberCount: number | undefined): Scenario {
  const random = seededRandom(seed ^ 0x5eed)
  const count = memberCount ?? [1, 3, 3, 3, 5][random.below(5)] ?? 3
  const members = Array.from({ length: count }, (_, at) => `m${at + 1}`)
  const engine = random.below(3)
  const weights = Object.fromEntries(
    clientActions.map((action) => [action, random.below(3) === 0 ? 0 : 1 + random.below(10)]),
  ) as Record<ClientAction, number>
  weights.put = 5 + random.below(20)
  weights.read = 3 + random.below(10)
  weights.compact = Math.min(weights.compact, 2)
  return {
    members,
    engines: members.map(() => {
      return engine === 0 ? 'memory' : engine === 1 ? 'own' : either(random, 'memory', 'own')
    }),
    clients: 2 + random.below(6),
    watchers: random.below(4),
    keys: 1 + random.below(8),
    valueBytes: either(random, 20, 20 + random.below(1500)),
    thinkMs: 20 + random.below(300),
    clientTimeoutMs: either(random, 60_000, 300 + random.below(4000)),
    weights,
    conditions: drawConditions(random),
    faults: faults.filter(() => random.below(2) === 0),
    faultIntervalMs: 200 + random.below(4000),
    faultPhaseMs: 8_000 + random.below(12_000),
    flipsBits: random.below(2) === 0,
    leaseCheckpoints: random.below(2) === 0,
    requestTimeoutMs: 1_500 + random.below(5_000),
    segmentBytes: 4096 * (1 + random.below(8)),
    snapshotThresholdBytes: 1024 * (1 + random.below(16)),
    catchUpEntries: either(random, 10_000, 4 + random.below(60)),
    catchUpBytes: [0, 16 * 1024, 1024 * 1024][seededRandom(seed ^ 0xca7c).below(3)] ?? 0,
    initialElectionTickAdvance: random.below(2) === 0,
    maxRestoreMs: either(random, 0, random.below(3000)),
    auth: random.below(2) === 0,
    changesMembers: random.below(3) === 0,
    autoPromote: random.below(2) === 0,
    driftPerThousand: either(random, 0, random.below(50)),
    mixedVersions: random.below(4) === 0,
    checksCorruption: random.below(2) === 0,
    losesDisk: count >= 3 && random.below(4) === 0,
    pausesAmidRequests: random.below(3) === 0,
    stallsDisks: seededRandom(seed ^ 0x57a11).below(3) === 0,
    failsReads: seededRandom(seed ^ 0x10fa).below(4) === 0,
    refusesFalsely: seededRandom(seed ^ 0x4ef5).below(3) === 0,
    blocksConnections: seededRandom(seed ^ 0xb10c).below(3) === 0,
    shutdownGraceMs: drawShutdownGraceMs(seed),
    writesBackups: random.below(4) === 0,
    archive: seededRandom(seed ^ 0xa2c4).below(4) === 0 ? drawArchive(seed) : undefined,
    waitForLeaderMs: random.below(4) === 0 ? 5000 : 1,
    disturbsBootstrap: random.below(8) === 0,
    usesHistory: seededRandom(seed ^ 0x4157).below(2) === 0,
    wrongClock: drawWrongClock(seed, count),
  }
}

/** Has its own random stream, so that it does not change the rest of a seed's scenario. */
function drawShutdownGraceMs(seed: number): number | undefined {
  const random = seededRandom(seed ^ 0x6ace)
  return either(random, undefined, random.below(either(random, 20, 700)))
}

export function drawArchive(seed: number): ArchiveScenario {
  const random = seededRandom(seed ^ 0xb0c7)
  const rate = () => either(random, 0, random.below(100))
  return {
    conditions: {
      failed: rate(),
      unconfirmed: rate(),
      slow: rate(),
      late: rate(),
      duplicated: rate(),
      slowMs: 100 + random.below(6000),
    },
    maxOutageMs: either(random, 0, random.below(12_000)),
    everyMs: either(random, 3000, 3_600_000),
    retentionMs: either(random, 6000, 3_600_000),
    runSegments: either(random, 4, 1000),
    appliedLogBytes: either(random, 8192, 1024 * 1024),
    merge: {
      batchSegments: 2 + random.below(4),
      graceMs: either(random, 0, 2000),
      intervalMs: 300 + random.below(1500),
    },
  }
}

function drawWrongClock(seed: number, memberCount: number): WrongClock | undefined {
  const random = seededRandom(seed ^ 0xc10c)
  const offsetMs = either(random, 1, -1) * either(random, 60_000, 10 * 365 * 86_400_000)
  const member = `m${1 + random.below(memberCount)}`
  return either(random, undefined, {
    member,
    fromMs: either(random, 0, random.below(8000)),
    offsetMs,
  })
}

function drawConditions(random: Random): NetworkConditions {
  if (random.below(4) === 0) return reliableNetwork
  return {
    minDelayMs: 0.2,
    maxDelayMs: 1 + random.below(either(random, 10, 80)),
    lostPerThousand: either(random, 0, random.below(150)),
    duplicatedPerThousand: either(random, 0, random.below(150)),
    slowPerThousand: either(random, 0, random.below(either(random, 60, 400))),
    slowMs: 100 + random.below(3000),
    ordered: random.below(2) === 0,
    brokenPerThousand: either(random, 0, random.below(500)),
  }
}

function either<T>(random: Random, one: T, other: T): T {
  return random.below(2) === 0 ? one : other
}
