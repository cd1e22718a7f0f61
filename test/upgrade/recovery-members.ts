import { join } from 'node:path'
import type { MemberConfiguration } from '../../src/member/configuration/index.js'
import { configurationOf } from '../sim/world/machine.js'

export const peerUrls = {
  seed: 'http://127.0.0.1:32380',
  join: 'http://127.0.0.1:32381',
  lost: 'http://127.0.0.1:32382',
}

export type MemberName = keyof typeof peerUrls

/** The configuration that a member of a recovery fixture is recorded and opened with. */
export function recordedMember(folder: string, name: MemberName): MemberConfiguration {
  const members = Object.entries(peerUrls).map((entry) => entry.join('='))
  return configurationOf([
    `--name=${name}`,
    '--engine=level',
    `--data-dir=${join(folder, name)}`,
    '--listen-client-urls=http://127.0.0.1:0',
    `--listen-peer-urls=${peerUrls[name]}`,
    `--initial-advertise-peer-urls=${peerUrls[name]}`,
    `--initial-cluster=${members.join(',')}`,
    `--backup-directory=${join(folder, 'backup')}`,
    '--backup-continuous',
  ])
}
