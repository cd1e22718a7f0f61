import { advise } from '../../remedies/advise.js'
import type { ProblemKind } from './kind.js'

export const availabilityKinds = {
  'no-quorum': {
    severity: 'critical',
    scope: 'cluster',
    isTransient: true,
    title: 'No quorum',
    remedy: `Start or reconnect a majority of the voting members.\n${advise('recover-without-quorum')}`,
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
    remedy: `Start it, or check the network and its certificates. One that runs without its data looks down until it has rejoined, and its log says why. ${advise('replace-or-remove-member')}`,
  },
  'no-fault-tolerance': {
    severity: 'warning',
    scope: 'cluster',
    isTransient: true,
    title: 'One more failure stops the cluster',
    remedy: `Bring back the members that are down before you stop another. ${advise('grow-cluster')}`,
  },
  'recovery-incomplete': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Members have not returned since a recovery',
    remedy: [advise('recover-missing-members'), advise('keep-smaller-cluster')].join('\n'),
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
    title: 'A member serves no clients yet',
    remedy:
      'It serves once it has caught up with a leader. If it has none, start a majority of the voting members, and check the peer URLs and firewalls.',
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
