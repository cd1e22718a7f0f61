// Every kind of problem that `status`, the web UI and `metastore_problem` report.

/** `critical` means that requests fail or data is at risk now, and `warning` that they may later. */
export type ProblemSeverity = 'warning' | 'critical'

export interface ProblemKind {
  readonly severity: ProblemSeverity
  /** In the metric, every member reports a `cluster` problem, and a `member` problem only if it is its own. */
  readonly scope: 'cluster' | 'member'
  /** Whether a restart, an election or a rolling upgrade normally causes it for a while. */
  readonly isTransient?: true
  readonly title: string
  /** Plain text, with commands and flags in backticks. */
  readonly remedy: string
}

const renew =
  "Run `metastore cert renew FOLDER` or use your own CA, and copy the new certificates over the member's. No restart is needed."
const replaceCa =
  "Add a new CA to every member's and client's trusted CAs, and then issue all certificates from it."
const freeMemory =
  'Delete keys and run `metastore compact now`, set `--auto-compaction-retention` or `--early-compaction=on`, or add memory. `metastore top` shows the largest prefixes.'
const freeQuota =
  'Delete keys and run `metastore compact now`, set `--early-compaction=on`, or raise `--quota-backend-bytes`. `metastore top` shows the largest prefixes.'
const freeDisk =
  "Free space or enlarge the disk. To shrink the data, delete keys and run `metastore compact now`, set `--early-compaction=on`, or shorten the topics' retention."

/** IDs and severities are labels in users' alerts, so they never change. */
export const problemKinds = {
  'no-quorum': {
    severity: 'critical',
    scope: 'cluster',
    isTransient: true,
    title: 'No quorum',
    remedy:
      'Start or reconnect a majority of the voting members. If they are lost for good, see "Recover from quorum loss" in the manual.',
  },
  'no-leader': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'A member does not follow the leader',
    remedy: "Unless an election is under way, check the member's log and its peer connections.",
  },
  'member-unreachable': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'A member is down or unreachable',
    remedy:
      'Start it, or check the network and its certificates. If it is lost for good, start a replacement with `--replace NAME`, or run `metastore member remove NAME`.',
  },
  'no-fault-tolerance': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'One more failure stops the cluster',
    remedy:
      'Bring back the members that are down before you stop another. Grow a cluster of two to three with `metastore member add NAME --peer-urls URLS` and `metastore member promote NAME`.',
  },
  'peer-link-down': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'Running members cannot reach each other',
    remedy: 'Check the network, firewalls and peer certificates between them.',
  },
  'member-behind': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'A member lags behind the leader',
    remedy: "If it does not catch up, check the member's disk latency, CPU and network.",
  },
  'member-unconfirmed': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'A member without data may not vote yet',
    remedy:
      'Start the members that are down or, if this one has never run in the cluster, restart it with `--confirm-first-start`.',
  },
  'member-waiting': {
    severity: 'warning',
    scope: 'member',
    isTransient: true,
    title: 'A new member serves no clients yet',
    remedy:
      'It serves once it has caught up with a leader. If it has none, start a majority of the voting members, and check the peer URLs and firewalls.',
  },
  'initial-cluster-outdated': {
    severity: 'warning',
    scope: 'member',
    title: "A member's initial cluster is unsafe after a lost volume",
    remedy:
      'Put the current members in its `--initial-cluster` and its own address in `--initial-advertise-peer-urls`, and restart it. With `--backup-continuous` and `--restore-if-empty`, most changes of members need no new list.',
  },
  'etcd-can-start': {
    severity: 'warning',
    scope: 'member',
    title: 'etcd could start again and serve outdated data',
    remedy:
      "Run `touch proxy` in the member's data directory: etcd exits if it finds that file. This clears when the member restarts.",
  },
  'data-corrupt': {
    severity: 'critical',
    scope: 'cluster',
    title: "The members' data differs, and writes are rejected",
    remedy:
      'Replace the member whose data is wrong, or restore a backup. Then run `etcdctl alarm disarm`.',
  },
  'partitions-lost': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Topic partitions have lost data',
    remedy:
      'Start any member that is down. Otherwise, find them with `metastore topic describe TOPIC` and run `metastore topic accept-loss TOPIC --partition NUMBER`.',
  },
  'partitions-offline': {
    severity: 'critical',
    scope: 'cluster',
    isTransient: true,
    title: 'Topic partitions are unavailable',
    remedy: 'Start the members that are down. `metastore topic describe TOPIC` shows the replicas.',
  },
  'partitions-under-replicated': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'Topic partitions lack a replica',
    remedy:
      'Start the members that are down, or free disk space. `metastore topic describe TOPIC` shows the replicas.',
  },
  'partitions-rebuilding': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Damaged topic replicas are being rebuilt',
    remedy: 'Keep the other replicas running until it finishes, and check the disk.',
  },
  'backup-failing': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Backups fail',
    remedy:
      "Check that the backup directory or bucket exists, has room and is writable. The member's log has the error.",
  },
  'backup-behind': {
    severity: 'critical',
    scope: 'cluster',
    isTransient: true,
    title: 'Recent changes are not backed up',
    remedy:
      "Check the members' logs, and that the backup directory or bucket is reachable and fast enough.",
  },
  'backup-unrestorable': {
    severity: 'critical',
    scope: 'member',
    title: 'The backup would not bring the cluster back',
    remedy:
      "Give every member the same backup directory, permission to read all of its files, and a volume that holds the snapshot. Look for damage with `metastore snapshot list BACKUP_URL --verify`. The member's log has any error. It checks again within 5 minutes.",
  },
  'backup-gap': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Some history cannot be restored',
    remedy:
      "See what remains with `metastore snapshot list BACKUP_URL --verify`, and the cause in the member's log. This clears after an hour.",
  },
  'backup-unused': {
    severity: 'critical',
    scope: 'cluster',
    title: 'The cluster started without its data',
    remedy:
      'To restore it, stop all members, move their data directories away, and start them with `--restore-if-empty`. To keep the new cluster instead, delete `continuous/current` from the backup while it runs.',
  },
  'backup-not-current': {
    severity: 'critical',
    scope: 'cluster',
    title: 'A restore would not choose this cluster',
    remedy:
      'If this is a copy, an old cluster or an unrelated one, stop it or give it its own `--backup-directory`. Otherwise, stop any other cluster that writes there, and delete `continuous/current` from the backup while this one runs.',
  },
  'certificate-expired': {
    severity: 'critical',
    scope: 'member',
    title: 'A certificate has expired, or is about to',
    remedy: renew,
  },
  'certificate-expiring': {
    severity: 'warning',
    scope: 'member',
    title: 'A certificate is due for renewal',
    remedy: renew,
  },
  'ca-expired': {
    severity: 'critical',
    scope: 'member',
    title: 'A CA has expired, or is about to',
    remedy: replaceCa,
  },
  'ca-expiring': {
    severity: 'warning',
    scope: 'member',
    title: 'A CA is due for replacement',
    remedy: replaceCa,
  },
  'certificate-unusable': {
    severity: 'warning',
    scope: 'member',
    title: 'Changed TLS files cannot be loaded',
    remedy: 'Correct them before the member restarts. Its log names the file and the error.',
  },
  'certificate-untrusted': {
    severity: 'critical',
    scope: 'member',
    title: 'A peer certificate is not trusted',
    remedy:
      'Add its CA to `--peer-trusted-ca-file` on every member, or install a trusted certificate. Restart no member until then: new peer connections fail, and open ones are kept only while the quorum needs them.',
  },
  'client-certificate-expiring': {
    severity: 'warning',
    scope: 'member',
    title: 'A client certificate is due for renewal',
    remedy:
      'Run `metastore cert renew` or use your own CA, and reconnect the client with its new certificate.',
  },
  'auth-disabled': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Authentication is disabled',
    remedy:
      'Run `metastore auth enable`. If it is meant to be off, restart the members without `--initial-auth`.',
  },
  'disk-full': {
    severity: 'critical',
    scope: 'member',
    title: 'A disk is full',
    remedy: freeDisk,
  },
  'disk-low': {
    severity: 'warning',
    scope: 'member',
    title: 'A disk is nearly full',
    remedy: freeDisk,
  },
  'quota-full': {
    severity: 'critical',
    scope: 'cluster',
    title: 'The storage quota is exceeded, and new data is rejected',
    remedy: freeQuota,
  },
  'quota-low': {
    severity: 'warning',
    scope: 'cluster',
    title: 'The storage quota is nearly used up',
    remedy: freeQuota,
  },
  'memory-full': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Memory is full, and new data is rejected',
    remedy: freeMemory,
  },
  'memory-low': {
    severity: 'warning',
    scope: 'member',
    title: 'Memory is nearly full',
    remedy: freeMemory,
  },
  'history-large': {
    severity: 'warning',
    scope: 'member',
    title: 'History takes most of the memory for data',
    remedy:
      'Set or shorten `--auto-compaction-retention`, for example to 1h, set `--early-compaction=on`, or run `metastore compact 1h`.',
  },
  'clock-skew': {
    severity: 'warning',
    scope: 'cluster',
    title: "The members' clocks differ",
    remedy: 'Synchronize the clocks of their machines, for example with NTP.',
  },
  'mixed-releases': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'Members run different releases',
    remedy: 'Finish the upgrade, one member at a time. New features stay off until then.',
  },
} as const satisfies Record<string, ProblemKind>

export type ProblemId = keyof typeof problemKinds

/** Something that needs an operator. */
export interface Problem {
  /** The kind, such as `disk-low`. Later releases add kinds. */
  readonly id: string
  readonly severity: ProblemSeverity
  /** The same for all problems of a kind. */
  readonly title: string
  /** What was observed, such as `member b has no leader`. */
  readonly detail: string
  /** What to do, with commands and flags in backticks. */
  readonly remedy: string
}

export function problem(id: ProblemId, detail: string): Problem {
  const { severity, title, remedy } = problemKinds[id]
  return { id, severity, title, detail, remedy }
}

/** Converts a problem that a member reported, possibly of a kind that this release lacks. */
export function toProblem(reported: Readonly<Record<keyof Problem, string>>): Problem {
  const { id, severity, title, detail, remedy } = reported
  return { id, severity: severity === 'critical' ? severity : 'warning', title, detail, remedy }
}

/** The remedy as a clause, for a log field or the end of a sentence. */
export function hintFor(id: ProblemId): string {
  return problemKinds[id].remedy.replace(/^./, (first) => first.toLowerCase()).replace(/`|\.$/g, '')
}

/** Groups problems by kind, so that each remedy is shown once. */
export function byKind(problems: readonly Problem[]): (Problem & { details: string[] })[] {
  const kinds = new Map<string, Problem & { details: string[] }>()
  for (const each of problems) {
    const kind = kinds.get(each.id) ?? { ...each, details: [] }
    kind.details.push(each.detail)
    kinds.set(each.id, kind)
  }
  return [...kinds.values()]
}
