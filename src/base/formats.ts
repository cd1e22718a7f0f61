import { metastoreVersion } from './version.js'

interface StoredFormat {
  /** The name used in error messages. */
  readonly name: string
  /**
   * The release that introduced each version. Two builds were labeled 0.1.0, so those include the
   * commit.
   */
  readonly introducedIn: Readonly<Record<number, string>>
}

const first = '0.1.0 (cabc7d8)'
const second = '0.1.0 (da2ccf3)'

/**
 * All on-disk formats. New data is written in the highest version. A release that adds a version
 * must raise the directory's `min-version` file before writing it, so that older releases can
 * report which release is required.
 */
const storedFormats = {
  memberRecord: { name: 'member record', introducedIn: { 1: first } },
  /** The data directories of a member and its peers. Earlier releases ignore it. */
  identities: { name: 'identities', introducedIn: { 1: '0.4.0' } },
  /** The checksums and sequence rows that the engine adds in LevelDB. */
  levelEngine: { name: 'LevelDB engine', introducedIn: { 1: first } },
  /** Used in LevelDB and in snapshot files. Rows stay at 3 until they include revision info, at 4 until a clock glitch, below 6 until a prefix has a rule, and below 7 while no lease has a user, no schema expands and no user or role has `ownerFields`. */
  rows: {
    name: 'row',
    introducedIn: { 2: first, 3: second, 4: '0.3.0', 5: '0.4.0', 6: '0.11.0', 7: '0.12.0' },
  },
  /** Also covers partition logs and their record files, which are not versioned separately. */
  wal: { name: 'WAL', introducedIn: { 1: first, 2: second } },
  /** Earlier releases ignore the file, so it does not raise `min-version`. */
  replicaInventory: { name: 'replica inventory', introducedIn: { 1: '0.2.1' } },
  /** `partitions/clock-steps.json`. Earlier releases ignore it, and its absence needs no migration. */
  clockSteps: { name: 'clock steps', introducedIn: { 1: '0.10.0' } },
  /** An entry of a partition's log. The store requires this release before the first one, and its absence needs no migration. */
  producerExpiry: { name: 'producer expiry', introducedIn: { 1: '0.12.0' } },
  /** A key under `__metastore/deletions/`. Earlier releases ignore it, so it does not raise `min-version`. */
  topicDeletion: { name: 'topic deletion record', introducedIn: { 1: '0.5.0' } },
  /** A key under `__metastore/lineages/`. Earlier releases ignore it, and its absence needs no migration. */
  partitionLineage: { name: 'partition lineage', introducedIn: { 1: '0.9.0' } },
  /** The optional field `namedEnd` in its hold. Earlier releases drop it. Without it, the longest copy wins. */
  namedEnd: { name: 'named end', introducedIn: { 1: '0.12.0' } },
  /** In a topic's `config`. Earlier releases keep but ignore it. Its absence needs no migration: `status` asks. */
  singleCopyMark: { name: 'single-copy mark', introducedIn: { 1: '0.11.0' } },
  /** A member row. It stays at 1 without early compaction, and at 2 if that needs a retention. Earlier releases read 3 as 1. */
  bootstrapRecord: {
    name: 'bootstrap record',
    introducedIn: { 1: '0.5.0', 2: '0.6.0', 3: '0.11.0' },
  },
  /**
   * A row, also in backups and in a recovery's access, with the name in a removed member's row and in the command that writes it.
   * Earlier releases ignore them. A removal without a name counts as that of an unknown machine.
   */
  removedMachines: { name: 'removed machines', introducedIn: { 1: '0.11.0' } },
  /** A row, also in backups, that earlier releases ignore, so it does not raise `min-version`. Its absence needs no migration. */
  removedUsers: { name: 'removed users', introducedIn: { 1: '0.8.0' } },
  /** Also a row that earlier releases keep but ignore. Its absence needs no migration. */
  revisionGaps: { name: 'revision gaps', introducedIn: { 1: '0.9.0' } },
  snapshot: { name: 'snapshot', introducedIn: { 2: first } },
  snapshotMetadata: { name: 'snapshot metadata', introducedIn: { 1: first } },
  /** The topic records beside a backup. It is not in a data directory. */
  backupRecords: { name: 'backup records', introducedIn: { 1: '0.2.1' } },
  /** A bucket in a backup. etcd ignores it. */
  backupRevisionInfo: { name: 'backup revision info', introducedIn: { 1: '0.3.0', 2: '0.4.0' } },
  /** A bucket in a backup. etcd and earlier releases ignore it, and its absence means no rules. It stays at 1 without an expanding schema. */
  backupRules: { name: 'backup rules', introducedIn: { 1: '0.11.0', 2: '0.12.0' } },
  /** The field `expands` of a schema. Its entry requires 0.12.0, and its row format 7. Without it, references are text. */
  expandingSchema: { name: 'expanding schema', introducedIn: { 1: '0.12.0' } },
  /** The optional field `exact_formats` of a schema. Its entry requires 0.12.0. Earlier releases drop it from a backup. Without it, formats are checked as in 0.11.0. */
  exactFormats: { name: 'exact formats', introducedIn: { 1: '0.12.0' } },
  /** The optional field `user` of a lease in a backup. etcd and earlier releases ignore it, and its absence means no user. */
  backupLeaseUser: { name: 'backup lease user', introducedIn: { 1: '0.12.0' } },
  /**
   * A role's `owned_prefixes`, and a user's `binding` and `owner_prefix`, also in backups and in a recovery's access. They need 0.12.0 and
   * row format 7. etcd and earlier releases ignore them in a snapshot file. Without them, nobody owns a prefix or logs in with a token.
   */
  ownerFields: { name: 'owner fields', introducedIn: { 1: '0.12.0' } },
  /** The optional field `lease_capacity` in a member row. Earlier releases drop it. Without it, the member's memory limits no user's leases on other members. */
  leaseCapacity: { name: 'lease capacity', introducedIn: { 1: '0.12.0' } },
  /**
   * The optional fields `limits_cost`, `quota_margin`, `lease_limit` and `lease_user` in a command's header, and a quota's
   * `keep_bytes` and `keep_writes_per_second`. Such an entry requires 0.12.0. Without them, it applies as in 0.11.0.
   */
  chargedEntry: { name: 'charged entry', introducedIn: { 1: '0.12.0' } },
  /** The optional field `not_after_ms` in a login's entry, which then requires 0.12.0. Without it, only the idle timeout applies. */
  sessionExpiry: { name: 'session expiry', introducedIn: { 1: '0.12.0' } },
  /**
   * The revision kind IMPORT, and `is_import` in a stamp, which require 0.12.0. In a snapshot file it is an optional field, which
   * earlier releases ignore. Also the optional fields `marks_imports` and `imports_since`, which they drop. Without those, any revision may be an import.
   */
  importKind: { name: 'import kind', introducedIn: { 1: '0.12.0' } },
  /** The files of a continuous backup. A segment's version also covers its recorded hashes. */
  archiveSegment: { name: 'archive segment', introducedIn: { 1: '0.4.0' } },
  /** The optional fields `changed_nothing` and `original_checksum` in an archived command. Without them, it is the whole entry. */
  archiveStandIn: { name: 'stand-in', introducedIn: { 1: '0.12.0' } },
  archiveRun: { name: 'run manifest', introducedIn: { 1: '0.4.0' } },
  /** The optional field `place` in a run manifest. Without it, a run under a member's name counts as that member's. */
  runPlace: { name: 'run place', introducedIn: { 1: '0.11.0' } },
  archiveBase: { name: 'base manifest', introducedIn: { 1: '0.4.0' } },
  /** The run manifests and segments of topic records. Earlier releases ignore them. */
  archiveRecords: { name: 'record segment', introducedIn: { 1: '0.9.0' } },
  /** A timeline's parent. Earlier releases ignore the file. */
  archiveLineage: { name: 'timeline lineage', introducedIn: { 1: '0.5.0', 2: '0.6.0' } },
  /** The optional field `recoveredMs` in a lineage. Without it, a timeline counts from its first writer's start. */
  recoveryDate: { name: 'recovery date', introducedIn: { 1: '0.11.0' } },
  /** The cluster's members after a change. Earlier releases ignore the file. */
  archiveMembers: { name: 'member list', introducedIn: { 1: '0.6.0' } },
  /** Names the timeline that a restore loads. Earlier releases ignore the file. */
  archiveCurrent: { name: 'current timeline record', introducedIn: { 1: '0.6.0' } },
  /** The optional field `handover` in that file. Without it, nothing is offered, so an earlier release's writer takes no offer. */
  currentHandover: { name: 'handover', introducedIn: { 1: '0.11.0' } },
  /** Names the member that `recover` has chosen as the seed. Earlier releases ignore the file. */
  archiveClaim: { name: 'recovery claim', introducedIn: { 1: '0.8.0' } },
  /** Says that a timeline's cluster has moved to another archive. Earlier releases ignore the file. */
  archiveAbandoned: { name: 'abandoned mark', introducedIn: { 1: '0.9.0' } },
  /** `backup-urls.json`. Earlier releases ignore it, and any other version counts as no file. */
  backupUrls: { name: 'backup URLs', introducedIn: { 1: '0.9.0' } },
  /** `backup-seen.json` and `backup-missing.json`. Earlier releases ignore them, and any other version counts as no file. */
  archiveMemory: { name: 'archive memory', introducedIn: { 1: '0.10.0' } },
  /** The empty files `encryption/vVERSION-KEYID`. The version covers an encrypted archive's layout. */
  archiveEncryption: { name: 'encryption marker', introducedIn: { 1: '0.8.0' } },
  /** `recovery.json`, which `recover` leaves for the next start. Earlier releases ignore it beside data. */
  recoveryRecord: { name: 'recovery record', introducedIn: { 1: '0.8.0', 2: '0.9.0' } },
  /** What a machine holds during a recovery. Earlier releases ignore the file. */
  recoveryOffer: { name: 'recovery offer', introducedIn: { 1: '0.9.0' } },
  /** A member row, which earlier releases keep, and files in an archive, which they ignore. Its absence needs no migration. */
  ancestry: { name: 'ancestry', introducedIn: { 1: '0.9.0' } },
  /** Describes the etcd files that a directory was imported from. Earlier releases ignore it. */
  etcdImport: { name: 'etcd import record', introducedIn: { 1: '0.3.0' } },
  /**
   * The empty files `forced-ID` and `overruled-ID` (1), `removed-ID` (2), `added-later-ID` and `superseded-ID` (3).
   * The name is the whole format. Earlier releases ignore them beside data, and their absence needs
   * no migration.
   */
  startMarkers: { name: 'start marker', introducedIn: { 1: '0.7.0', 2: '0.8.0', 3: '0.9.0' } },
  /** A cache: any other version is ignored, and the index is rebuilt from the rows. */
  savedIndex: { name: 'saved index', introducedIn: { 2: second, 3: '0.11.0' } },
  /** A client's `cacheFile`. It is not in a data directory, and is written in 1, because nothing uses what 2 added. */
  configCache: { name: 'configuration cache', introducedIn: { 1: '0.4.0', 2: '0.5.0' } },
  /** The field `earlier` in that file, which holds the stable values if it is present. It is no longer written. */
  cacheFallback: { name: 'cache fallback', introducedIn: { 1: '0.9.0' } },
  /**
   * The field `stable` in that file. Earlier releases ignore and drop it, and any other version counts as absent.
   * Without it, the file's own keys count as stable, as in 0.11.0.
   */
  cacheStableKeys: { name: 'cached stable keys', introducedIn: { 1: '0.12.0' } },
  /** The optional field `coordinationKeys` in that file. Earlier releases ignore and drop it. Without it, no key counts as a lock or a candidate. */
  cacheCoordinationKeys: { name: 'cached coordination keys', introducedIn: { 1: '0.12.0' } },
  /** `admin/cluster.json`, which `init` writes. It is not in a data directory. */
  clusterPlan: { name: 'cluster plan', introducedIn: { 1: '0.5.0' } },
  /** `admin/next-cas.key`, which exists during a CA rotation. It is plain PEM, so a later version needs another name. */
  nextCas: { name: 'next CAs', introducedIn: { 1: '0.6.0' } },
  /** What `export` writes as JSON or YAML. Its writer also runs in the web UI, and has its own `exportVersion`. */
  exportFile: { name: 'export file', introducedIn: { 1: '0.3.0' } },
  /** The value of a leased key that a client writes. Servers do not read it. */
  instanceReport: { name: 'instance report', introducedIn: { 1: '0.7.0', 2: '0.8.0' } },
  /** The field `member` in that report. Earlier releases ignore it, and any other version counts as absent. */
  fleetMember: { name: 'fleet member', introducedIn: { 1: '0.11.0' } },
  /** A key of `run --on-change rolling`. Version 1 is converted when it is read, and replaced at the next change. */
  rolloutRecord: { name: 'rollout state', introducedIn: { 1: '0.9.0', 2: '0.11.0' } },
} as const satisfies Record<string, StoredFormat>

export type FormatKind = keyof typeof storedFormats

/** Returns the versions written by this or any earlier release. */
export function knownFormats(kind: FormatKind): number[] {
  return Object.keys(storedFormats[kind].introducedIn).map(Number)
}

/** The version that this release writes. */
export function currentFormat(kind: FormatKind): number {
  return Math.max(...knownFormats(kind))
}

/** Explains why `file` cannot be read, when only its format number is known. */
export function newerFormatProblem(file: string, kind: FormatKind, found: number): string {
  return (
    `needs a release of metastore newer than ${metastoreVersion}: ${file} has ` +
    `${storedFormats[kind].name} format ${found}, and this release reads up to ${currentFormat(kind)}`
  )
}
