import { rejoinSteps } from '../recovery-steps.js'
import type { ProblemKind } from './kind.js'

/** `TIMELINE` is filled in by the member that reports the problem. */
const chooseHistory = [
  '1. Stop all members, the leader last, and any other cluster that writes to the backup.',
  "2. On the leader's machine, choose the data.",
  "   To restore the backup's revisions, run: `metastore recover --config-file FILE --from backup --timeline TIMELINE`",
  '   To keep this cluster and abandon those revisions, run: `metastore recover --config-file FILE --from local`',
  rejoinSteps,
].join('\n')

export const backupKinds = {
  'backup-failing': {
    severity: 'critical',
    scope: 'cluster',
    title: 'Backups fail',
    remedy:
      "Check that the backup directory or bucket exists, has room and is writable. The member's log has the error.",
  },
  'backup-key': {
    severity: 'critical',
    scope: 'member',
    title: "A member's keys do not match the backup",
    remedy:
      'Give the member a readable `--backup-key-file FILE` with every key that the backup uses; the member that last wrote it has them. Append keys instead of overwriting a file, which may hold the only copy. That takes effect without a restart. If the backup is not encrypted, or a key is lost, give every member a new `--backup-directory BACKUP_URL` instead.',
  },
  'backup-local': {
    severity: 'critical',
    scope: 'member',
    title: 'Backups go to the local disk instead of their URL',
    remedy:
      'Restart the member with `--backup-directory BACKUP_URL`, using a directory or `s3://BUCKET/PREFIX`. For another provider with an S3 API, also set `AWS_ENDPOINT_URL`.',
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
      "Give every member the same backup directory, permission to read all of its files, and a volume that holds the snapshot. Look for damage with `metastore snapshot list BACKUP_URL --verify`, and move the damaged files out of the backup. The member's log has any error. It checks again within 5 minutes.",
  },
  'backup-gap': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Some history cannot be restored',
    remedy:
      "See what remains with `metastore snapshot list BACKUP_URL --verify`, and the cause in the member's log. This clears after an hour.",
  },
  'backup-missing': {
    severity: 'critical',
    scope: 'member',
    title: 'The backup is gone, or is another one',
    remedy:
      "Mount the backup's disk, or put its files back. This clears once the member finds them. If you emptied or replaced the backup on purpose, delete `backup-missing.json` in the member's data directory, and this clears within 10 seconds.",
  },
  'recovery-ignored': {
    severity: 'critical',
    scope: 'cluster',
    title: 'The backup records a recovery that did not replace this cluster',
    remedy:
      'If a rehearsal or a copy has used this backup, delete the files `continuous/CLUSTER-recovered` and `continuous/recovery` from it, which gives up nothing. If the recovery was real, two clusters are serving: stop all members of the one that you give up, and on each of their machines, run: `metastore recover --config-file FILE --from cluster`',
  },
  'backup-unused': {
    severity: 'critical',
    scope: 'cluster',
    title: 'The cluster started without its data',
    remedy: `Restore the earlier data, or keep the new cluster:\n${chooseHistory}`,
  },
  'backup-not-current': {
    severity: 'critical',
    scope: 'cluster',
    title: 'A restore would not choose this cluster',
    remedy: `If this is only a copy or an unrelated cluster, give it its own \`--backup-directory\`, which gives up nothing. Otherwise:\n${chooseHistory}`,
  },
} as const satisfies Record<string, ProblemKind>
