import { stat } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { systemFileSystem as files } from '../../base/disk/file-system.js'
import { shellWord } from '../../base/encoding/quoting.js'
import type { MemberConfiguration } from '../configuration/index.js'
import { directoryError, type MemberIdentity } from '../data-directory/data-directory.js'
import { etcdDatabasePath } from '../data-directory/etcd-files.js'
import { listSegments } from '../data-directory/etcd-log.js'
import { type EtcdState, readEtcdState } from '../data-directory/etcd-state.js'
import { readRestoredIdentity } from '../data-directory/etcd-wal.js'
import type { EtcdImportOptions } from '../environment.js'
import { etcdOffer, problemWithEtcdOffers } from '../seed/etcd-offers.js'
import { type EtcdFiles, readEtcdFiles } from './etcd-import-record.js'
import { lockFile } from './file-lock.js'

/** Creates the member's directory: with etcd's data and a term to continue from, or else empty. */
type Create = (offered: EtcdFiles, identity: MemberIdentity, term?: number) => Promise<void>

/** Offers a stopped etcd's data to the other members, and calls `create` once they have agreed. */
export async function migrateFromEtcd(
  { configuration, logger, seed }: EtcdImportOptions,
  dataDirectory: string,
  create: Create,
): Promise<void> {
  const fail = (problem: string) => directoryError(`data directory ${dataDirectory}: ${problem}`)
  const etcd = await readEtcdFiles(dataDirectory, configuration.walDirectory)
  // etcd locks its last segment while it runs, and does not start while this is held.
  const lock = await lockFile(await lastSegment(etcd), 0)
  if (lock === 'held') throw fail('is in use by etcd or another migration; shut that down first')
  try {
    const state = await readStoppedEtcd(dataDirectory, etcd)
    const { memberId, clusterId, members, revision, ...position } = state
    const { engine, name } = configuration
    const identity = { engine, name, memberId, clusterId, initialMembers: members }
    const names = members.map((member) => member.name)
    logger.info('migrating from etcd', { members: names, revision, ...position })
    await seed({
      description: "etcd's data",
      identity,
      offer: etcdOffer(state),
      revision,
      problemWith(offers) {
        const problem = problemWithEtcdOffers(offers, members)
        return problem === undefined ? undefined : fail(`cannot migrate: ${problem}`)
      },
      load: (offers) =>
        create(etcd, identity, Math.max(1, ...[...offers.values()].map(({ term }) => term))),
      follow: () => create(etcd, identity),
    })
  } finally {
    if (lock !== 'unsupported') await lock.release()
  }
}

/**
 * Advises a restore into a new directory, command last, if that is as safe as a migration: etcd had
 * one member, was shut down, and has every acknowledged write in its database.
 */
export async function restoreAdvice(
  { name, engine, walDirectory, initialClusterToken }: MemberConfiguration,
  dataDirectory: string,
  etcd: EtcdFiles,
): Promise<string | undefined> {
  // A restore finds the term of etcd 3.4 only in the default WAL directory.
  if (walDirectory !== undefined || !(await wasShutDown(etcd))) return undefined
  const state = await readStoppedEtcd(dataDirectory, etcd).catch(() => undefined)
  const [member, other] = state?.members ?? []
  if (member === undefined || other !== undefined || state?.neededIndex !== 0) return undefined
  const target = `${resolve(dataDirectory)}.metastore`
  const words = [etcdDatabasePath(dataDirectory), '--data-dir', target, '--bump-revision', '0']
  words.push('--name', name, '--engine', engine)
  words.push('--initial-advertise-peer-urls', member.peerUrls.join())
  words.push('--initial-cluster', member.peerUrls.map((url) => `${name}=${url}`).join())
  words.push('--initial-cluster-token', initialClusterToken)
  return (
    `or, since it is the only member, start with --data-dir ${shellWord(target)} after running: ` +
    `metastore snapshot restore ${words.map(shellWord).join(' ')}`
  )
}

async function lastSegment({ walDirectory }: EtcdFiles): Promise<string> {
  return join(walDirectory, (await listSegments(files, walDirectory)).at(-1) ?? '')
}

/**
 * etcd records no shutdown. It keeps a preallocated `.tmp` segment until it closes the WAL, and then
 * always commits to the database. A copy that loses the order of the two counts as a crash.
 */
async function wasShutDown(etcd: EtcdFiles): Promise<boolean> {
  if ((await files.list(etcd.walDirectory)).some((name) => name.endsWith('.tmp'))) return false
  return etcd.modifiedMs >= (await stat(await lastSegment(etcd))).mtime.getTime()
}

async function readStoppedEtcd(dataDirectory: string, etcd: EtcdFiles): Promise<EtcdState> {
  const { walDirectory, wal } = etcd
  return readEtcdState(files, {
    dataDirectory,
    walDirectory,
    wasShutDown: await wasShutDown(etcd),
    members: wal && readRestoredIdentity(wal)?.initialMembers,
  })
}
