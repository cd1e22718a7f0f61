// The periodic jobs of a member. A job is started by its name here, so search for that to find it.
//
// Not listed are:
// - the timers of Raft (`Ticker`), and those of connections, requests and leases, including the
//   HTTP/2 server's sweeps over its connections;
// - work that follows an event and then ends: the sweep after a compaction, the archiving of new
//   entries, the verification of LevelDB's tables, and the rotation of the activity counts.

export interface JobRow {
  /**
   * The pause between the end of one run and the start of the next. If it has no fixed length, this
   * names what decides it, and the job passes `pauseMs`.
   */
  readonly everyMs: number | string
  /** The pause before the first run, if it differs. With 0, that run starts synchronously. */
  readonly firstMs?: number
  /** Other members skip their runs. */
  readonly onLeaderOnly?: true
}

/** A pause that ends the job. */
export const never = Number.POSITIVE_INFINITY

/** Some names appear in the log, as the `what` of a failure. */
export const jobTable = {
  // Disks and connections
  'measuring free disk space': { everyMs: 1000, firstMs: 0 },
  // Only while a disk lacks space.
  'measuring set-aside data': { everyMs: 2000 },
  'resuming the engine after a full disk': { everyMs: 500 },
  'reloading the certificates of I/O threads': { everyMs: 1000, firstMs: 0 },
  'closing untrusted connections': { everyMs: 1000 },
  // Only with peer TLS.
  'rechecking the certificates of peers': { everyMs: 1000 },
  'introducing this member to its peers': { everyMs: '--election-timeout' },
  // Asks the peers and the backup every 5 seconds until they respond, and while a member or the leader is missing.
  'checking for a later recovery': { everyMs: 1000 },

  // The store
  'checking memory': { everyMs: 1000 },
  'saving the key index': { everyMs: 10_000 },
  // Later if the last run was slow.
  'counting the use of prefix quotas': { everyMs: 10_000 },
  'reviewing stored schemas': { everyMs: 10_000, firstMs: 1000 },
  // Later if the last run was slow.
  'finding leased settings': { everyMs: 2000 },
  // Every member samples revisions, and only the leader compacts.
  'auto-compaction': { everyMs: '--auto-compaction-retention', firstMs: 0 },
  'early compaction': { everyMs: 1000, firstMs: 0 },
  'promoting a learner': { everyMs: 500, onLeaderOnly: true },
  'noting the members that return after a recovery': { everyMs: 1000, onLeaderOnly: true },
  // Gives a restarted member time to catch up and accept reconnecting clients.
  'comparing hashes after a start': { everyMs: never, firstMs: 5000 },
  'comparing the hashes of a compaction': {
    everyMs: '--compact-hash-check-time',
    onLeaderOnly: true,
  },
  'comparing the hashes of all data': { everyMs: '--corrupt-check-time', onLeaderOnly: true },

  // Topics, once they are in use
  // Each run ends by waiting for a third of the broker timeout, or for a change of metadata.
  'sending the broker heartbeat': { everyMs: 0 },
  'polling the health of brokers': { everyMs: 1000 },
  'restarting a partition without a quorum': { everyMs: 1000, firstMs: 0 },
  // Each member handles the partitions that it leads.
  'removing old records': { everyMs: 10_000 },
  'scrubbing partition files': { everyMs: 15_000 },
  'holding partitions on old disks': { everyMs: 500 },
  'recovering partitions': { everyMs: 500, firstMs: 0, onLeaderOnly: true },
  'replacing a broker': { everyMs: 1000, onLeaderOnly: true },
  'adding missing replicas': { everyMs: 1000, onLeaderOnly: true },
  // Deletions within one interval share a scan.
  'clearing the offsets of a deleted topic': { everyMs: 5000, onLeaderOnly: true },
  // One run lasts until an error, or until this member loses its leadership.
  'backing up topic metadata': { everyMs: 5000, firstMs: 0, onLeaderOnly: true },

  // Backups. One member writes them, which need not be the leader.
  // Sooner if --backup-every is shorter.
  'writing a backup if one is due': { everyMs: 60_000, firstMs: 0 },
  'electing the writer of the archive': { everyMs: 1000, firstMs: 0 },
  // Sooner while there is work left, and later after repeated failures.
  'merging archive segments': { everyMs: 60_000 },
  // A run lasts while this member is the writer.
  'archiving topic records': { everyMs: 500, firstMs: 0 },
  'merging record segments': { everyMs: 600_000 },
  // Reads only what is due. src/extras/README.md has the intervals.
  'monitoring the backup': { everyMs: 500, firstMs: 0 },
  // Reads backups only for 30 days after a change of the URL, less and less often.
  'marking abandoned backups': { everyMs: 500, firstMs: 0 },
} as const satisfies Record<string, JobRow>

export type JobName = keyof typeof jobTable
