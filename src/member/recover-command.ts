// The `recover` command that a member's errors and hints print.

import { resolve } from 'node:path'
import { shellWord } from '../base/encoding/quoting.js'
import { hintOf } from '../domain/problems/kinds.js'
import { anyRecoverCommand, rejoinCommand, rejoinSteps } from '../domain/remedies/recovery-steps.js'
import type { MemberConfiguration, SettingName } from './configuration/index.js'
import { advertisedPeerUrls } from './configuration/index.js'

type Settings = Partial<Record<SettingName, string | boolean | undefined>>

/** Returns the command with this member's settings. It works in any directory. */
export function recoverCommand(flags: MemberConfiguration): string {
  const { identityFile } = flags
  const settings = identityFile === undefined ? settingsOf(flags) : { 'config-file': identityFile }
  const words = Object.entries(settings).flatMap(([name, value]) => {
    if (value === undefined || value === '') return []
    return typeof value === 'boolean' ? `--${name}=${value}` : `--${name} ${shellWord(value)}`
  })
  return ['metastore recover', ...words].join(' ')
}

/** Turns a remedy into a hint for the log, which may have this member's paths. */
export function withOwnCommand(flags: MemberConfiguration, remedy: string): string {
  const isForOthers = (line: string) => hintOf(rejoinSteps(rejoinCommand)).includes(line)
  return hintOf(remedy).replace(/.+/g, (line) =>
    isForOthers(line) ? line : line.replace(anyRecoverCommand, () => recoverCommand(flags)),
  )
}

function settingsOf(flags: MemberConfiguration): Settings {
  const { peerTls, backups } = flags
  const pathOf = (file: { readonly path: string } | undefined) => file && resolve(file.path)
  return {
    name: flags.name,
    'data-dir': flags.dataDirectory,
    'wal-dir': flags.walDirectory,
    engine: flags.engine === 'level' ? undefined : flags.engine,
    'initial-advertise-peer-urls': advertisedPeerUrls(flags).join(),
    'initial-cluster': flags.initialCluster
      .flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`))
      .sort()
      .join(),
    'initial-cluster-token': flags.initialClusterToken,
    'backup-directory': backups?.directory,
    'backup-key-file': backups?.keyFile,
    'backup-continuous': backups && backups.continuous === undefined ? false : undefined,
    // The TLS settings are checked against these URLs.
    'listen-peer-urls': peerTls && flags.listenPeerUrls?.map(({ text }) => text).join(),
    'peer-port-firewalled': flags.peerPortFirewalled || undefined,
    'peer-auto-tls': peerTls?.ownCertificate === undefined ? undefined : true,
    'peer-cert-file': pathOf(peerTls?.files.certificate),
    'peer-key-file': pathOf(peerTls?.files.key),
    'peer-client-cert-file': pathOf(peerTls?.files.clientCertificate),
    'peer-client-key-file': pathOf(peerTls?.files.clientKey),
    'peer-trusted-ca-file': pathOf(peerTls?.files.authorities),
    'peer-crl-file': pathOf(peerTls?.files.revocationList),
  }
}
