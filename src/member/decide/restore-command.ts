// The `snapshot restore` command that remedies print.

import { isAt } from '../../archive/format/index.js'
import { shellWord } from '../../base/encoding/quoting.js'
import type { InitialMember, MemberConfiguration } from '../configuration/index.js'

/**
 * Returns the command that restores this member from its continuous backup. Each member gets a
 * different one, and together they create one cluster.
 * @param members the cluster to create, if it includes this member. The configured lists may be
 * outdated, and members that are restored with different lists form different clusters.
 */
export function restoreCommand(
  flags: MemberConfiguration,
  members: readonly InitialMember[] = flags.initialCluster,
): string {
  const self =
    members.find((each) => isAt(each, flags.initialAdvertisePeerUrls)) ??
    members.find(({ name }) => name === flags.name)
  const list = listOf(self === undefined ? flags.initialCluster : members)
  const identity =
    flags.identityFile !== undefined && list === listOf(flags.initialCluster)
      ? { 'config-file': flags.identityFile }
      : {
          name: self?.name ?? flags.name,
          'data-dir': flags.dataDirectory,
          'wal-dir': flags.walDirectory,
          engine: flags.engine === 'level' ? undefined : flags.engine,
          'initial-advertise-peer-urls': (self?.peerUrls ?? flags.initialAdvertisePeerUrls).join(),
          'initial-cluster': list,
          'initial-cluster-token': flags.initialClusterToken,
        }
  const words = Object.entries({ from: flags.backups?.directory, ...identity }).flatMap(
    ([name, value]) => (value === undefined ? [] : `--${name} ${shellWord(value)}`),
  )
  return `metastore snapshot restore ${words.join(' ')}`
}

function listOf(members: readonly InitialMember[]): string {
  return members
    .flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`))
    .sort()
    .join()
}
