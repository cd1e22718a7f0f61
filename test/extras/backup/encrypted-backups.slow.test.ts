import { expect, test } from 'vitest'
import { parseBackupKeys } from '../../../src/archive/target/index.js'
import { AppendRequest, CreateTopicRequest } from '../../../src/wire/index.js'
import { findingsOf } from '../../remedies/simulated-operator.js'
import { encryptedCluster, newKey, oldKey, settleMs } from '../../sim/archive/encrypted-cluster.js'
import { put, read } from '../../sim/scenarios/requests.js'
import { bucketUrl } from '../../sim/world/bucket.js'
import { waitFor } from '../../support/wait-for.js'

const continuous = ['--backup-continuous', '--backup-retention=10s']
const scheduled = ['--backup-keep=3', '--backup-continuous=false']
const often = '--backup-every=5s'
const hashPrefix = '$2b$04$'
const secrets = ['known-key', 'known-value', 'known-record', 'known-user', hashPrefix]
/** Segments are compressed, so their header is what shows that they are not encrypted. */
const segmentMagic = 'MSARCSEG'

/** Returns the secrets that were ever in the target, temporary files included. */
async function exposedBy(...flags: string[]): Promise<string[]> {
  const { cluster } = await encryptedCluster(
    'a',
    often,
    '--backup-include-records',
    '--bcrypt-cost=4',
    ...flags,
  )
  const topics = cluster.topics('a')
  await put(cluster, 'a', 'known-key', 'known-value')
  await cluster.complete(
    topics.create(
      CreateTopicRequest.create({ name: 't', partitions: 1, replicationFactor: 1 }),
      {},
    ),
  )
  await cluster.complete(
    topics.append(AppendRequest.create({ topic: 't', records: [Buffer.from('known-record')] }), {}),
  )
  let hasUser = false
  const userAdd = { name: 'known-user', password: 'pw', hashedPassword: '' }
  void cluster
    .store('a')
    .auth.change({ userAdd })
    .then(() => {
      hasUser = true
    })
  // Passwords are hashed on a real thread, which simulated time must not outrun.
  await waitFor('the user', () => cluster.advance(5).then(() => hasUser))
  const exposed = new Set<string>()
  const search = (files: Iterable<[string, Buffer | string]>) => {
    for (const [name, contents] of files) {
      for (const text of [...secrets, segmentMagic])
        if (name.includes(text) || contents.includes(text)) exposed.add(text)
    }
  }
  const saved = () => cluster.logs('a', 'saved backup').length
  const before = saved()
  await cluster.until(() => {
    search(cluster.machine('a').disk.copy('/backup'))
    return saved() >= before + 2
  })
  search(cluster.bucket.uploaded)
  return [...exposed]
}

test.for(
  [bucketUrl, '/backup'].flatMap((url) => [continuous, scheduled].map((mode) => ({ url, mode }))),
)('no secret reaches $url ($mode.0)', async ({ url, mode }) => {
  const flags = [`--backup-directory=${url}`, ...mode]
  expect(await exposedBy(...flags, '--backup-key-file=none')).toEqual(
    expect.arrayContaining(secrets),
  )
  expect(await exposedBy(...flags)).toEqual([])
})

test.for([continuous, scheduled])(
  'an idle cluster stops needing its old key, even for what it has restored (%s)',
  async (mode) => {
    const restoring = mode === continuous ? ['--restore-if-empty'] : ['--restore-if-empty=false']
    const { cluster, giveKeys, problemsOf } = await encryptedCluster(
      'a',
      often,
      ...mode,
      ...restoring,
    )
    const loseVolume = async (key: string) => {
      cluster.wipeDisk('a')
      giveKeys('a', key)
      await cluster.start('a')
      await cluster.advance(settleMs)
    }
    const {
      ids: [oldId],
    } = await parseBackupKeys(oldKey, 'old')
    const withOldKey = () =>
      [...cluster.bucket.objects].flatMap(([name, bytes]) =>
        // Only the names of ownership records are ever read.
        !name.includes('owners/') && (name.includes(oldId) || bytes.includes(oldId)) ? name : [],
      )
    const passes = () =>
      cluster.logs('a', 're-encrypted the rest of the backup with the first key').length
    // Without a restore, the earlier snapshots would be another cluster's.
    if (mode === continuous) await loseVolume(oldKey)
    giveKeys('a', oldKey, newKey)
    await cluster.advance(settleMs)
    giveKeys('a', newKey, oldKey)
    await cluster.advance(settleMs)
    expect([passes(), withOldKey().length > 0]).toEqual([0, true])

    giveKeys('a', newKey)
    await cluster.until(() => problemsOf('a').some(({ id }) => id === 'backup-key'))
    giveKeys('a', newKey, oldKey)
    await cluster.until(() => passes() > 0)
    await cluster.advance(settleMs)
    expect([passes(), withOldKey()]).toEqual([1, []])
    await loseVolume(newKey)
    expect(problemsOf('a')).toEqual([])
    expect(await read(cluster, 'a', 'key')).toBe(mode === continuous ? 'saved' : undefined)
  },
)

/** The bucket plays a file that has an unknown key, which needs no real encryption. */
async function lockable(...flags: string[]) {
  const started = await encryptedCluster('a', '--backup-key-file=none', ...flags)
  const { bucket } = started.cluster
  const filesOf = (ending: string) =>
    [...bucket.objects.keys()].filter((name) => name.endsWith(ending))
  const lock = (part?: string) => {
    bucket.readError = (name) => (part && name.includes(part) ? 'backup-key' : undefined)
  }
  return { ...started, filesOf, lock }
}

test('retention keeps a snapshot that it cannot open', async () => {
  const { cluster, filesOf, lock } = await lockable(
    often,
    '--backup-keep=1',
    '--backup-continuous=false',
  )
  const [snapshot] = filesOf('.db')
  lock(snapshot)
  await cluster.advance(settleMs)
  expect(filesOf('.db')).toContain(snapshot)
  lock()
  await cluster.advance(settleMs)
  expect(filesOf('.db')).not.toContain(snapshot)
})

test('a snapshot that cannot be opened is reported, and no older one is restored instead', async () => {
  const { cluster, filesOf, problemsOf, restart, lock } = await lockable(
    often,
    '--backup-continuous',
    '--restore-if-empty',
  )
  await cluster.until(() => filesOf('.base').length === 3)
  const newest = filesOf('.db').at(-1)
  cluster.bucket.readError = (name) => (name === newest ? 'backup-key' : undefined)
  await restart('a', '--backup-every=1h')
  expect(problemsOf('a')).toMatchObject([{ id: 'backup-key' }])
  cluster.wipeDisk('a')
  const machine = cluster.launch('a')
  await cluster.advance(settleMs)
  expect([cluster.running, machine.member === undefined]).toEqual([['a'], true])
  lock()
  expect(await read(cluster, await cluster.converged(), 'key')).toBe('saved')
})

test('a restored cluster starts no timeline until it can open the record of its parent', async () => {
  const { cluster, filesOf, lock } = await lockable('--backup-continuous', '--restore-if-empty')
  cluster.wipeDisk('a')
  await cluster.start('a')
  lock('restores/')
  await cluster.advance(settleMs)
  expect(filesOf('-lineage')).toEqual([])
  lock()
  await cluster.advance(settleMs)
  expect(filesOf('-lineage')).toHaveLength(1)
})

test('a writer that loses its key reports that at once, and not as a failure of the target', async () => {
  const { cluster, giveKeys } = await encryptedCluster('a', '--backup-continuous')
  const { ids } = await parseBackupKeys(newKey, 'new')
  giveKeys('a', newKey)
  await cluster.advance(2 * settleMs)
  expect(await findingsOf(cluster, 'a')).toMatchObject([
    { id: 'backup-key', detail: `member a cannot open all of the backup (its keys: ${ids[0]})` },
  ])
})
