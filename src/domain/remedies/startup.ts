// Remedies for a member that does not start, or stops.

import { acceptCommand, anyRecoverCommand, rejoinCommand, rejoinSteps } from './recovery-steps.js'
import { destructive, safe } from './remedy.js'

export const startupRemedies = {
  'protect-peer-port': safe({
    commands: () => [
      'ETCD_PEER_PORT_FIREWALLED=true',
      '--peer-port-firewalled',
      '--peer-trusted-ca-file',
      'etcdctl member update ID --peer-urls=URL',
    ],
    text: ([variable, flag, authorities, update]) =>
      `If only members can reach the peer ports or use their addresses, start each member with \`${variable}\` or \`${flag}\`. Otherwise, use https peer URLs with \`${authorities}\`. An existing cluster must also record each new URL with \`${update}\`: to keep its quorum, follow "Switch to peer certificates" in docs/operations/tls-and-auth.md.`,
  }),
  'use-own-backup': safe({
    commands: () => ['--backup-directory'],
    text: ([flag]) => `if this is a separate cluster, give it its own ${flag}`,
  }),
  'replace-running-cluster': destructive({
    text: () =>
      'If it replaces the running cluster, stop that for good, and start this member again',
  }),
  'admit-peer-certificate': safe({
    commands: () => ['etcdctl member update ID --peer-urls=URL', '--peer-cert-allowed-cn NAMES'],
    text: ([update, allowed]) =>
      `If a member has moved to that host, run \`${update}\` as root. If there is no quorum, or the certificate names no host, restart the members that reject it with \`${allowed}\`, listing the common names of every member's peer server and client certificates.`,
  }),
  'move-peer-host': safe<'id' | 'urls'>({
    commands: ({ id, urls }) => [`etcdctl member update ${id} --peer-urls=${urls}`],
    text: ([update]) =>
      `If you are moving the member to that host, first run \`${update}\` as root.`,
  }),
  'add-peer-host': safe({
    commands: () => ['metastore member add NAME --peer-urls URL'],
    text: ([add]) => `If you want a member on that host, first run \`${add}\` as root.`,
  }),
  'name-peer-certificates': safe({
    commands: () => ['--peer-cert-allowed-cn NAMES'],
    text: ([allowed]) =>
      `Reissue a member's certificate for the host of its peer URL, or start each member with \`${allowed}\`, listing the common names of every member's peer server and client certificates.`,
  }),
  'move-directories-away': destructive<'paths' | 'next'>({
    text: (_, { paths, next }) => `move ${paths} away, and ${next}`,
  }),
  'replace-member': destructive<'name'>({
    commands: ({ name }) => [`--replace ${name}`],
    text: ([replace]) => `start it with ${replace}`,
  }),
  'replace-empty-member': destructive<'name'>({
    commands: ({ name }) => [`--replace ${name}`],
    text: ([replace]) => `start it with ${replace} to rejoin as a new member`,
  }),
  'create-empty-cluster': destructive({
    commands: () => [acceptCommand('data-lost')],
    text: ([accept]) => `To create a new, empty cluster instead, run: ${accept}`,
  }),
  'create-without-members': destructive({
    commands: () => ['--confirm-first-start'],
    text: ([confirm]) =>
      `If this cluster has never run, you can create it without them: restart the other members, which must be a majority, once with ${confirm}`,
  }),
  'replace-damaged-member': destructive<'name'>({
    commands: ({ name }) => [`--replace ${name}`],
    text: ([replace]) =>
      `move its data directory and any --wal-dir away, and start it with ${replace}`,
  }),
  'replace-damaged-database': destructive({
    commands: () => ['--replace NAME', anyRecoverCommand],
    text: ([replace, recover]) =>
      `move this member's data and WAL directories away, and start it with ${replace}; if it is the only member, run \`${recover}\` before you start it, without that flag`,
  }),
  'replace-without-identities': destructive({
    commands: () => ['--replace NAME'],
    text: ([replace]) =>
      `move the data directory and any --wal-dir away and start with ${replace}, or delete the file if there is no other member`,
  }),
  'free-space-to-rejoin': destructive({
    commands: () => ['--replace NAME'],
    text: ([replace]) =>
      `free some space, or move the data to another disk and start with ${replace}`,
  }),
  'recover-damaged-member': destructive<'command'>({
    commands: ({ command }) => [command],
    text: ([recover]) =>
      [
        'If the paths are right and their disks are mounted, replace the damaged data:',
        `1. Run: ${recover}`,
        '2. Start the member.',
      ].join('\n'),
  }),
  'recover-and-start': destructive<'command'>({
    commands: ({ command }) => [command],
    text: ([recover]) => [`1. Run: ${recover}`, '2. Start the member.'].join('\n'),
  }),
  'add-and-recover': destructive<'add' | 'command'>({
    commands: ({ add, command }) => [add, command],
    text: ([add, recover]) =>
      [
        `1. Unless a recovery waits for this member, have root run: ${add}`,
        `2. Run: ${recover}`,
        '3. Start the member.',
      ].join('\n'),
  }),
  'join-during-recovery': destructive<'command'>({
    commands: ({ command }) => [command],
    text: ([recover]) =>
      `During a recovery, stop this member instead, and before you start it, run: ${recover}`,
  }),
  'keep-own-data': destructive<'command'>({
    commands: ({ command }) => [`${command} --from local`, rejoinCommand],
    text: ([recover, rejoin]) =>
      [
        "To keep this member's data and lose theirs:",
        '1. Stop all members.',
        `2. On this machine, run: ${recover}`,
        rejoinSteps(rejoin),
      ].join('\n'),
  }),
  'keep-their-data': destructive<'command'>({
    commands: ({ command }) => [`${command} --from cluster`],
    text: ([recover]) =>
      [
        "To keep theirs and lose this member's:",
        `1. On this machine, run: ${recover}`,
        '2. Start the member.',
      ].join('\n'),
  }),
  'forget-mismatch': destructive({
    commands: () => [acceptCommand('bootstrap-mismatch')],
    text: ([accept]) =>
      `If the others ran on the wrong volumes and have their own again, run: ${accept}`,
  }),
  'resume-after-rehearsal': destructive<'inBackup' | 'afterwards'>({
    commands: () => [acceptCommand('recovery-ignored')],
    text: ([accept], { inBackup, afterwards }) =>
      [
        'If nobody has recovered this cluster, and that was a rehearsal or a copy, continue without a loss:',
        `1. Stop the rehearsal${inBackup}.`,
        `2. On this machine, run: ${accept}`,
        `3. Start the member.${afterwards}`,
      ].join('\n'),
  }),
  'reclaim-rehearsed-backup': destructive({
    commands: () => [acceptCommand('backup-not-current')],
    text: ([accept]) => `If the status then reports backup-not-current, run "${accept}".`,
  }),
  'renew-spent-force': destructive({
    commands: () => ['--force-new-cluster', acceptCommand('force-flag-ignored')],
    text: ([force, accept]) =>
      `${force} has been used here, and applies again only after: ${accept}`,
  }),
  'force-again': destructive({
    commands: () => ['--force-new-cluster', acceptCommand('force-flag-ignored')],
    text: ([force, accept]) =>
      `remove the flag; to force a new cluster again, start once without the flag or run "${accept}", and then start with ${force}`,
  }),
  'start-without-force': safe({
    text: () => 'start it without the flag, and start a member that has the data.',
  }),
  'repeat-restore': destructive({
    commands: () => ['snapshot restore'],
    text: ([restore]) => `run the same ${restore} command again`,
  }),
}
