// Remedies for the problems and warnings of a running member.

import {
  acceptCommand,
  anyRecoverCommand,
  recoverySteps,
  rejoinCommand,
  rejoinSteps,
} from './recovery-steps.js'
import { destructive, safe } from './remedy.js'

export const problemRemedies = {
  'recover-without-quorum': destructive({
    commands: () => [anyRecoverCommand],
    text: ([recover]) =>
      `If they are lost for good or have new addresses, recover ${recoverySteps(`\`${recover}\``)}`,
  }),
  'replace-or-remove-member': destructive({
    commands: () => ['--replace NAME', 'metastore member remove NAME'],
    text: ([replace, remove]) =>
      `If it is lost for good, start a replacement with \`${replace}\`, or run \`${remove}\`.`,
  }),
  'grow-cluster': safe({
    commands: () => ['metastore member add NAME --peer-urls URLS', 'metastore member promote NAME'],
    text: ([add, promote]) => `Grow a cluster of two to three with \`${add}\` and \`${promote}\`.`,
  }),
  'recover-missing-members': destructive({
    commands: () => [anyRecoverCommand],
    text: ([recover]) =>
      [
        'On the machine of each missing member, or its replacement:',
        '1. Stop the member.',
        `2. Run: \`${recover}\``,
        '3. Start the member.',
      ].join('\n'),
  }),
  'keep-smaller-cluster': destructive({
    commands: () => ['metastore member remove NAME'],
    text: ([remove]) => `To keep a smaller cluster instead, run \`${remove}\` for each.`,
  }),
  'drop-force-flag': safe({
    commands: () => ['--force-new-cluster'],
    text: ([force]) =>
      `Remove \`${force}\` from its settings, and restart it. The flag applies again after a start without it.`,
  }),
  'keep-lost-writes': destructive({
    commands: () => ['metastore recover --config-file FILE --from local', rejoinCommand],
    text: ([recover, rejoin]) =>
      [
        'To keep those writes and lose all later ones:',
        '1. Stop all members.',
        `2. On the member that has the writes, run: \`${recover}\``,
        rejoinSteps(`\`${rejoin}\``),
      ].join('\n'),
  }),
  'give-up-lost-writes': destructive({
    commands: () => [rejoinCommand],
    text: ([rejoin]) =>
      [
        'To give those writes up instead:',
        '1. Stop the member that has the writes.',
        `2. On its machine, run: \`${rejoin}\``,
        '3. Start it.',
      ].join('\n'),
  }),
  'keep-stranded-writes': destructive({
    commands: () => ['metastore recover --config-file FILE --from local', rejoinCommand],
    text: ([recover, rejoin]) =>
      [
        'To keep their writes and lose all that this cluster has taken since its recovery:',
        '1. Stop all members.',
        `2. On the former member with the highest revision, run: \`${recover}\``,
        rejoinSteps(`\`${rejoin}\``),
      ].join('\n'),
  }),
  'give-up-stranded-writes': destructive({
    commands: () => [rejoinCommand, 'metastore member remove ID'],
    text: ([rejoin, remove]) =>
      [
        'To keep this cluster and give their writes up, on each of those machines:',
        '1. Stop the member.',
        `2. Run: \`${rejoin}\``,
        '3. Start the member.',
        `For one that will not return at that address, run \`${remove}\`.`,
      ].join('\n'),
  }),
  'continue-from-one-member': destructive({
    commands: () => [
      'metastore recover --config-file FILE --from local',
      rejoinCommand,
      'etcdctl alarm disarm',
    ],
    text: ([recover, rejoin, disarm]) =>
      [
        'Continue from one member:',
        '1. Stop all members.',
        `2. On one whose data is right, run: \`${recover}\``,
        rejoinSteps(`\`${rejoin}\``),
        `6. Run: \`${disarm}\``,
      ].join('\n'),
  }),
  'find-lost-partitions': destructive({
    commands: () => [
      'metastore topic describe TOPIC',
      'metastore topic accept-loss TOPIC --partition NUMBER',
    ],
    text: ([describe, accept]) =>
      `Start any member that is down. Otherwise, find them with \`${describe}\` and run \`${accept}\`.`,
  }),
  'continue-without-machine': destructive({
    commands: () => ['metastore member remove NAME'],
    text: ([remove]) =>
      `To continue without a machine, and lose the records that only it has, run: \`${remove}\``,
  }),
  'continue-one-partition': destructive({
    commands: () => ['metastore topic accept-loss TOPIC --partition NUMBER'],
    text: ([accept]) => `To continue one partition with what is reachable now, run: \`${accept}\``,
  }),
  'choose-replica-count': safe({
    commands: () => [
      'metastore topic alter TOPIC --replicas 3',
      'metastore topic alter TOPIC --replicas 2',
      'metastore topic alter TOPIC --replicas 1',
    ],
    text: ([three, two, one]) =>
      `For each, run \`${three}\`, or with two voters \`${two}\`. To keep a single copy, confirm it with \`${one}\`.`,
  }),
  'choose-history': destructive<'timeline'>({
    commands: ({ timeline }) => [
      `metastore recover --config-file FILE --from backup --timeline ${timeline}`,
      'metastore recover --config-file FILE --from local',
      rejoinCommand,
    ],
    text: ([restore, keep, rejoin]) =>
      [
        '1. Stop all members, the leader last, and any other cluster that writes to the backup.',
        "2. On the leader's machine, choose the data.",
        `   To restore the backup's revisions and records, run: \`${restore}\``,
        `   To keep this cluster and abandon those, run: \`${keep}\``,
        rejoinSteps(`\`${rejoin}\``),
      ].join('\n'),
  }),
  'give-backup-keys': safe({
    commands: () => ['--backup-key-file FILE'],
    text: ([keyFile]) =>
      `Give the member a readable \`${keyFile}\` with every key that the backup uses; the member that last wrote it has them. Append keys instead of overwriting a file, which may hold the only copy. That takes effect without a restart.`,
  }),
  'start-new-backup': safe({
    commands: () => ['--backup-directory BACKUP_URL'],
    text: ([directory]) =>
      `If the backup is not encrypted, or a key is lost, give every member a new \`${directory}\` instead.`,
  }),
  'remove-damaged-backup-files': destructive({
    commands: () => ['metastore snapshot list BACKUP_URL --verify'],
    text: ([verify]) =>
      `Look for damage with \`${verify}\`, and move the damaged files out of the backup.`,
  }),
  'settle-timeline': safe({
    commands: () => ['metastore snapshot list BACKUP_URL --verify'],
    text: ([verify]) =>
      `Follow the remedy of backup-not-current or backup-unused, and this clears within 5 minutes. If the status has neither, run \`${verify}\`.`,
  }),
  'agree-on-records': safe({
    commands: () => ['--backup-include-records=true', '--backup-include-records=false'],
    text: ([include, omit]) =>
      `Restart each member that omits them with \`${include}\`, or remove that setting from its configuration file. To back up no records, give every member \`${omit}\`.`,
  }),
  'accept-missing-backup': destructive({
    commands: () => [acceptCommand('backup-missing')],
    text: ([accept]) =>
      `If you emptied or replaced the backup on purpose, run \`${accept}\` on the member's machine.`,
  }),
  'delete-rehearsal-marks': destructive({
    commands: () => [acceptCommand('recovery-ignored')],
    text: ([accept]) =>
      `If a rehearsal or a copy has used this backup, run \`${accept}\` on a member's machine, which gives up nothing.`,
  }),
  'give-up-one-cluster': destructive({
    commands: () => [rejoinCommand],
    text: ([rejoin]) =>
      `If the recovery was real, two clusters are serving: stop all members of the one that you give up, and on each of their machines, run: \`${rejoin}\``,
  }),
  'separate-backup-of-copy': safe({
    commands: () => ['--backup-directory'],
    text: ([directory]) =>
      `If a copy or an unrelated cluster shares the backup, first give that its own \`${directory}\`.`,
  }),
  'keep-running-cluster': destructive({
    commands: () => [acceptCommand('backup-not-current')],
    text: ([accept]) =>
      `To keep this cluster without a restart, and give up the revisions and records that only the backup has, run \`${accept}\` on a member's machine.`,
  }),
  'free-memory': destructive({
    commands: () => ['metastore compact now', 'metastore top'],
    text: ([compact, top]) =>
      `Delete keys and run \`${compact}\`, set \`--auto-compaction-retention\` or \`--early-compaction=on\`, or add memory. \`${top}\` shows the largest prefixes.`,
  }),
  'free-quota': destructive({
    commands: () => ['metastore compact now', 'metastore top'],
    text: ([compact, top]) =>
      `Delete keys and run \`${compact}\`, set \`--early-compaction=on\`, or raise \`--quota-backend-bytes\`. \`${top}\` shows the largest prefixes.`,
  }),
  'detach-setting': safe({
    commands: () => ['metastore put KEY VALUE'],
    text: ([put]) =>
      `Write each setting without a lease (\`${put}\`), or let it expire. Move a lock or a registration out of the prefix, because it cannot be written there again.`,
  }),
  'free-prefix-quota': destructive({
    commands: () => [
      'metastore quota list',
      'metastore quota set PREFIX --bytes SIZE',
      'metastore compact now',
    ],
    text: ([list, raise, compact]) =>
      `\`${list}\` shows the usage. Raise the quota with \`${raise}\`, or delete keys and run \`${compact}\`, which deletes the history of every prefix.`,
  }),
  'correct-schema': safe({
    commands: () => ['metastore schema get PREFIX', 'metastore schema set PREFIX FILE'],
    text: ([get, set]) =>
      `Run \`${set}\` with the schema's file, and correct what it reports. \`${get}\` prints the stored schema, which works as before until then.`,
  }),
  'free-disk': destructive({
    commands: () => ['metastore compact now'],
    text: ([compact]) =>
      `Free space or enlarge the disk. To shrink the data, delete keys and run \`${compact}\`, set \`--early-compaction=on\`, or shorten the topics' retention.`,
  }),
  'move-set-aside-data': destructive<'folder'>({
    text: (_, { folder }) =>
      `Unless topic partitions still wait for their best copy, move the folder \`${folder}\` from the member's data directory, and from any \`--wal-dir\`, to another disk. That needs no restart.`,
  }),
  'reduce-memory-use': destructive({
    commands: () => ['--auto-compaction-retention', '--early-compaction=on'],
    text: ([retention, early]) =>
      `compact the history (set ${retention} or ${early}), delete keys and compact, or give this member more memory`,
  }),
  'extend-cas': safe<'extension'>({
    commands: () => ['metastore cert renew'],
    text: ([renew], { extension }) =>
      `In a cluster from \`init\`, run \`${renew}\`, which extends the CAs, and copy the \`${extension}\` files to the members and clients.`,
  }),
  'rotate-cas': safe({
    commands: () => ['metastore cert rotate start'],
    text: ([rotate]) =>
      `To replace the CAs and keys too, then run \`${rotate}\` and follow its steps.`,
  }),
  'replace-own-ca': safe({
    text: () =>
      "With your own CA, add a new one to every member's and client's trusted CAs, and then issue all certificates from it.",
  }),
  'copy-rotated-files': safe<'certificates' | 'keys'>({
    text: (_, { certificates, keys }) =>
      `Copy the \`${certificates}\` and \`${keys}\` files of each member's folder to that member, from the directory where \`cert rotate\` last ran. Do not run the next step before that. Old keys work until every member has the last step's files.`,
  }),
  'update-admin-folder': safe({
    text: () => 'If your `admin/` is an older copy, update it instead.',
  }),
  'open-member-list': safe({
    commands: () => ['--anonymous-client-urls'],
    text: ([flag]) =>
      `if it lists the members first, as Patroni up to 4.1.0 does, restart each member with ${flag}`,
  }),
  'separate-shared-backup': destructive({
    commands: () => ['--backup-directory', 'metastore snapshot delete BACKUP_URL --timeline ID'],
    text: ([directory, remove]) =>
      `give this cluster its own ${directory}; or, if those clusters are gone, follow any remedy of backup-not-current, and run "${remove}" for each timeline`,
  }),
  'delete-set-aside-data': destructive({
    text: () => 'delete it once it is not needed',
  }),
  'accept-partition-loss': destructive<'command'>({
    commands: ({ command }) => [command],
    text: ([accept]) => `to continue with the surviving records, run: ${accept}`,
  }),
  'start-replicas-or-accept-loss': destructive<'command'>({
    commands: ({ command }) => [command],
    text: ([accept]) => `start the other replicas, or run: ${accept}`,
  }),
}
