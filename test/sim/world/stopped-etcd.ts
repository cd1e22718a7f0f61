import { dirname } from 'node:path'
import { clusterIdOf, initialMemberId } from '../../../src/base/ids.js'
import {
  change,
  encodeDatabase,
  encodeWal,
  entry,
  message,
  request,
  state,
  type WalRecord,
} from '../../support/etcd-files.js'
import { configurationOf } from './machine.js'
import type { MachineDisk } from './machine-disk.js'

export const etcdTerm = 7

/** A 3.5 cluster has grown as kubeadm's do, and its database still lists unnamed learners. */
export type EtcdVersion = '3.5.0' | '3.6.0'

const hex = (value: number) => value.toString(16).padStart(16, '0')

/** Writes the files of an etcd member that ran with `flags`, applied a put for each entry of `data`, and shut down. */
export async function writeStoppedEtcd(
  disk: MachineDisk,
  flags: readonly string[],
  data: Readonly<Record<string, string>>,
  version: EtcdVersion = '3.6.0',
  { isAuthEnabled = false } = {},
): Promise<void> {
  const { name, initialCluster, initialClusterToken, dataDirectory, walDirectory } =
    configurationOf(flags)
  const members = initialCluster.map((member) => ({
    ...member,
    id: initialMemberId(member.peerUrls, initialClusterToken),
  }))
  const puts = Object.entries(data)
  const isOutdated = (at: number) => version === '3.5.0' && at > 0
  const changes: WalRecord[] = []
  for (const [at, { id, name, peerUrls: peerURLs }] of members.entries()) {
    const next = changes.length + 1
    if (isOutdated(at)) {
      const path = `/0/members/${id.toString(16)}/attributes`
      changes.push(
        change(next, 3, id, { peerURLs, isLearner: true }),
        entry(next + 1, message({ 2: 'PUT', 3: path, 4: JSON.stringify({ name }) })),
        change(next + 2, 0, id, { isPromote: true }),
      )
    } else changes.push(change(next, 0, id, { name, peerURLs }))
  }
  const index = changes.length + puts.length
  const database = await encodeDatabase({
    ...(isAuthEnabled ? { auth: [['authEnabled', Buffer.of(1)]] } : {}),
    cluster: [['clusterVersion', version]],
    key: puts.map(([key, value], at) => [
      Buffer.from(`${hex(at + 2)}5f${hex(0)}`, 'hex'),
      message({ 1: key, 2: at + 2, 3: at + 2, 4: 1, 5: value }),
    ]),
    members: members
      .map(({ id, name, peerUrls }, at) => [
        id.toString(16),
        JSON.stringify({
          ...(isOutdated(at) ? { isLearner: true } : { name }),
          peerURLs: peerUrls,
        }),
      ])
      .sort(),
    meta: [['consistent_index', Buffer.from(hex(index), 'hex')]],
  })
  const records = [
    ...changes,
    ...puts.map(([key, value], at) =>
      entry(changes.length + at + 1, request(4, { 1: key, 2: value }), etcdTerm),
    ),
    state(index, etcdTerm),
  ]
  const own = members.find((member) => member.name === name)
  const [[segment, wal]] = encodeWal(own.id, clusterIdOf(members.map(({ id }) => id)), {
    0: records,
  })
  place(disk, `${walDirectory ?? `${dataDirectory}/member/wal`}/${segment}`, wal)
  place(disk, `${dataDirectory}/member/snap/db`, database)
}

export function place(disk: MachineDisk, path: string, contents: Buffer | 'directory'): void {
  if (!disk.has(dirname(path))) place(disk, dirname(path), 'directory')
  disk.restore(path, new Map([[path, contents]]))
}
