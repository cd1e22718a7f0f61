import { rejoinSteps } from '../recovery-steps.js'
import type { ProblemKind } from './kind.js'

export const dataKinds = {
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
  'force-flag-ignored': {
    severity: 'warning',
    scope: 'member',
    title: 'A member still has the flag of an earlier recovery',
    remedy:
      'Remove `--force-new-cluster` from its settings, and restart it. The flag applies again after a start without it.',
  },
  'writes-lost': {
    severity: 'critical',
    scope: 'member',
    title: 'A majority has lost acknowledged writes, as by starting on old disks',
    remedy: [
      'To keep those writes and lose all later ones:',
      '1. Stop all members.',
      '2. On the member that has the writes, run: `metastore recover --config-file FILE --from local`',
      rejoinSteps,
      'To give those writes up instead:',
      '1. Stop the member that has the writes.',
      '2. On its machine, run: `metastore recover --config-file FILE --from cluster`',
      '3. Start it.',
    ].join('\n'),
  },
  'writes-stranded': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Former members have writes that the recovered cluster lacks',
    remedy: [
      'To keep their writes and lose all that this cluster has taken since its recovery:',
      '1. Stop all members.',
      '2. On the former member with the highest revision, run: `metastore recover --config-file FILE --from local`',
      rejoinSteps,
      'To keep this cluster and give their writes up, on each of those machines:',
      '1. Stop the member.',
      '2. Run: `metastore recover --config-file FILE --from cluster`',
      '3. Start the member.',
      'For one that will not return at that address, run `metastore member remove ID`.',
    ].join('\n'),
  },
  'data-corrupt': {
    severity: 'critical',
    scope: 'cluster',
    title: "The members' data differs, and writes are rejected",
    remedy: [
      'Continue from one member:',
      '1. Stop all members.',
      '2. On one whose data is right, run: `metastore recover --config-file FILE --from local`',
      rejoinSteps,
      '6. Run: `etcdctl alarm disarm`',
    ].join('\n'),
  },
  'partitions-lost': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Topic partitions have lost data',
    remedy:
      'Start any member that is down. Otherwise, find them with `metastore topic describe TOPIC` and run `metastore topic accept-loss TOPIC --partition NUMBER`.',
  },
  'partitions-waiting': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Topic partitions wait for their best copy after a recovery',
    remedy: [
      'Recover and start each machine that they wait for, and keep the backup reachable.',
      'To continue without a machine, and lose the records that only it has, run: `metastore member remove NAME`',
      'To continue one partition with what is reachable now, run: `metastore topic accept-loss TOPIC --partition NUMBER`',
    ].join('\n'),
  },
  'partitions-offline': {
    severity: 'critical',
    scope: 'cluster',
    isTransient: true,
    title: 'Topic partitions are unavailable',
    remedy:
      'Start the members that are down, or finish the recovery if one is under way. `metastore topic describe TOPIC` shows the replicas.',
  },
  'partitions-under-replicated': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'Topic partitions lack a replica',
    remedy:
      'Start the members that are down, or free disk space. `metastore topic describe TOPIC` shows the replicas. Missing ones are copied automatically to members that are below `--max-partition-replicas`.',
  },
  'partitions-rebuilding': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Damaged topic replicas are being rebuilt',
    remedy: 'Keep the other replicas running until it finishes, and check the disk.',
  },
} as const satisfies Record<string, ProblemKind>
