import type { ProblemId } from '../../src/domain/problems/kinds.js'

const expiring = (days: number) => `A quarter of its lifetime is left, and at most ${days} days.`
const expired = (days: number) => `A tenth of its lifetime is left, and at most ${days} days.`
const partitionState = 'See [partition health](../operations/topics.md#partition-health).'
const dataLimit = '[data limit](../operations/monitor.md#memory-alarm)'

/** When a problem is reported, where its title does not say it all. Links start at the reference folder. */
export const problemConditions: Partial<Record<ProblemId, string>> = {
  'no-quorum': 'No member has a leader. See [Recover a cluster](../operations/recover.md).',
  'no-fault-tolerance':
    'This is not reported for a cluster with one voter, or for `recovery-incomplete` alone.',
  'member-behind': 'It lags by over 10,000 log entries.',
  'member-unconfirmed':
    'See [Start a member while another is down](../operations/cluster.md#start-a-member-while-another-is-down).',
  'member-waiting': 'See [A member waits](../operations/troubleshoot.md#a-member-waits).',
  'clock-skew': 'They differ by over 1 s.',
  'etcd-can-start': 'A migrated data directory lacks the file that stops etcd.',
  'writes-lost': 'A member has acknowledged writes that the leader lacks.',
  'data-corrupt': 'A corruption check failed, and no majority of the members agrees.',
  'partitions-lost': partitionState,
  'partitions-waiting':
    'These partitions, and the backup lag that they cause, count in no other problem. With authentication, only users who may list topics see their names.',
  'partitions-offline': partitionState,
  'partitions-under-replicated': partitionState,
  'partitions-rebuilding': partitionState,
  'topics-single-copy':
    'A topic from 0.10.0 or earlier has one replica, and nobody has confirmed or raised that count.',
  'backup-failing': 'The last attempt failed.',
  'backup-key': 'See [backup encryption](../operations/backup.md#encryption).',
  'backup-behind':
    'The lag is over 60 s, or the newest snapshot is older than two intervals plus 5 minutes. It is also reported while `--restore-if-empty` would lack the first snapshot or the latest voters.',
  'backup-unrestorable': "A restore would fail, or would not fit on a member's volume.",
  'backup-gap': 'The gap appeared in the last hour.',
  'backup-missing': "A member's backup URL no longer leads to the archive that it has seen there.",
  'backup-unused': 'It started empty although its backup has data.',
  'backup-not-current': 'See [timelines](recovery.md#timelines).',
  'certificate-expired': expired(3),
  'certificate-expiring': expiring(30),
  'ca-expired': expired(9),
  'ca-expiring': expiring(90),
  'certificate-untrusted': 'Changed peer TLS files make new peer connections fail.',
  'client-certificate-expiring':
    "In the last hour, a client used an expired or expiring certificate. One with a lifetime under 8 days never counts as expiring. With authentication, only that user and those with the `root` role see the user's name.",
  'auth-disabled': 'It is off despite `--initial-auth`, which `init` sets.',
  'login-issuer-unknown':
    'Their [token logins](../operations/token-logins.md#issuers) fail on that member. Only those with the `root` role see the names.',
  'login-keys-stale':
    'The last attempt failed. [Token logins](../operations/token-logins.md#keys) work for 24 hours after the last success.',
  'peer-port-exposed':
    'Authentication is on, and a [peer port](../../SECURITY.md#the-peer-port) is unprotected.',
  'disk-full': "Writes are rejected, or a partition's copy does not fit.",
  'disk-low': 'Free space is under both 2 GiB and 10%, or under both 512 MiB and 25%.',
  'disk-slow':
    'Five WAL fsyncs, spread over at least 10 s, took 200 ms or more. It clears after three faster ones in a row, or after 5 minutes without a slow one.',
  'quota-low': '80% of it is used.',
  'prefix-quota':
    'The prefix uses 90% of its quota. With authentication, only users who may read all of the prefix see its name.',
  'memory-full': `A member has reached its ${dataLimit}.`,
  'memory-low': `80% of the ${dataLimit} is used.`,
  'history-large': `It also takes half of the ${dataLimit}, or it has 500,000 changes and nothing has compacted it for 2 hours.`,
}
