import { advise } from '../../remedies/advise.js'
import type { ProblemKind } from './kind.js'

export const dataKinds = {
  'initial-cluster-outdated': {
    severity: 'warning',
    scope: 'member',
    title: "A member's initial cluster is unsafe after a lost volume",
    remedy:
      'Put the current members in its `--initial-cluster` and its own address in `--initial-advertise-peer-urls`, and restart it. With a continuous backup, most changes of members need no new list.',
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
    remedy: advise('drop-force-flag'),
  },
  'writes-lost': {
    severity: 'critical',
    scope: 'member',
    title: 'A majority has lost acknowledged writes, as by starting on old disks',
    remedy: [advise('keep-lost-writes'), advise('give-up-lost-writes')].join('\n'),
  },
  'writes-stranded': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Former members have writes that the recovered cluster lacks',
    remedy: [advise('keep-stranded-writes'), advise('give-up-stranded-writes')].join('\n'),
  },
  'data-corrupt': {
    severity: 'critical',
    scope: 'cluster',
    title: "The members' data differs, and writes are rejected",
    remedy: advise('continue-from-one-member'),
  },
  'partitions-lost': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Topic partitions have lost data',
    remedy: advise('find-lost-partitions'),
  },
  'partitions-waiting': {
    severity: 'critical',
    scope: 'cluster',
    names: 'topics',
    title: 'Topic partitions wait for their best copy after a recovery',
    remedy: [
      'Start each machine that they wait for, and keep the backup reachable. After a recovery, recover that machine first.',
      advise('continue-without-machine'),
      advise('continue-one-partition'),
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
  'topics-single-copy': {
    severity: 'warning',
    scope: 'cluster',
    names: 'topics',
    title: 'Topics from an earlier release lose records with one disk',
    remedy: advise('choose-replica-count'),
  },
} as const satisfies Record<string, ProblemKind>
