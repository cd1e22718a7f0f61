import { advise } from '../../remedies/advise.js'
import type { ProblemKind } from './kind.js'

/** `TIMELINE` is filled in by the member that reports the problem. */
const chooseHistory = advise('choose-history', { timeline: 'TIMELINE' })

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
    remedy: [advise('give-backup-keys'), advise('start-new-backup')].join(' '),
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
    remedy: `Give every member the same backup directory, permission to read all of its files, and a volume that holds the snapshot. ${advise('remove-damaged-backup-files')} The member's log has any error. It checks again within 5 minutes.`,
  },
  'backup-gap': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Some revisions cannot be restored',
    remedy:
      "See what remains with `metastore snapshot list BACKUP_URL --verify`, and the cause in the member's log. This clears after an hour.",
  },
  'backup-missing': {
    severity: 'critical',
    scope: 'member',
    title: 'The backup is gone, or is another one',
    remedy: `Mount the backup's disk, or put its files back. This clears once the member finds them. ${advise('accept-missing-backup')}`,
  },
  'backup-not-continuous': {
    severity: 'warning',
    scope: 'cluster',
    title: 'A shared backup gets only scheduled snapshots',
    remedy:
      'Give this cluster its own `--backup-directory`, even if it replaces the one that wrote the backup. Or keep to snapshots with `--backup-continuous=false`.',
  },
  'backup-records-differ': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Only some members back up topic records',
    remedy: advise('agree-on-records'),
  },
  'recovery-ignored': {
    severity: 'critical',
    scope: 'cluster',
    title: 'The backup has the marker of a recovery that did not replace this cluster',
    remedy: [
      advise('delete-rehearsal-marks'),
      advise('reclaim-rehearsed-backup'),
      advise('give-up-one-cluster'),
    ].join(' '),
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
    remedy: `${advise('separate-backup-of-copy')} ${advise('keep-running-cluster')} Or choose with a restart:\n${chooseHistory}`,
  },
} as const satisfies Record<string, ProblemKind>
