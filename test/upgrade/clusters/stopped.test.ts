import { rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { peerTooOld } from '../../../src/consensus/peers/index.js'
import {
  AdminService,
  HistoryService,
  KvService,
  LeaseService,
} from '../../../src/wire/generated/services.js'
import {
  DeleteRangeRequest,
  LeaseTimeToLiveRequest,
  PutRequest,
  RangeRequest,
} from '../../../src/wire/index.js'
import { clusterFlags, type MemberSpec } from '../../support/cluster-processes.js'
import { entryPoint } from '../../support/member-process.js'
import type { RawClient } from '../../support/raw-client.js'
import { bytes } from '../../support/requests.js'
import { coreOnly } from '../../support/scope.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { type Build, currentBuild, MixedCluster, releasedBuild } from './mixed-cluster.js'
import { latestTooOld, oldestPeerRelease, testedReleases } from './tested-releases.js'
import { Writer, writtenKeys } from './workloads.js'

/** Lets a member without a quorum serve immediately, so that the test can inspect it. */
const flags = ['--wait-cluster-ready-timeout', '10ms']
/**
 * With `--auto-replace`, a member that mistook an old peer for a sign of data loss would discard
 * its data.
 */
const current = currentBuild(...flags, '--auto-replace')

test.each(testedReleases)(
  'a cluster of $version ($commit) is killed under writes and upgraded',
  async ({ commit }) => {
    await using folder = await temporaryFolder('stopped')
    await using cluster = await MixedCluster.create(folder.path, ['level', 'memory', 'level'])
    const [a, b, behind] = cluster.specs
    await cluster.start(await releasedBuild(commit), a, b, behind)
    const history = await cluster.withClient(await cluster.leader(), writeHistory)
    await using first = new Writer([a, b]).start()
    await using second = new Writer([b, a]).start()
    await first.advance(10)
    await cluster.kill(behind)
    await Promise.all([first.advance(20), second.advance(20)])
    await cluster.kill(a, b)

    // The log still records the old version for the member that is down.
    await cluster.start(current, a, b)
    await Promise.all([first.advance(5), second.advance(5)])
    const keys = [bytes('stamped')]
    const { infos } = await cluster.withClient(await cluster.leader(), async (client) => {
      await client.call(KvService.put, PutRequest.create({ key: keys[0] }))
      return client.call(HistoryService.info, { keys })
    })
    expect(infos[0].timeMs).toBeGreaterThan(0)
    await cluster.start(current, behind)
    await expectNothingLost(cluster, [first, second], history)
  },
)

/** It costs another release's build, so the core scope leaves it out. */
const tooOld = coreOnly ? [] : [latestTooOld]

test.each(
  tooOld.flatMap((release) =>
    ['go through the floor', 'stop all'].map((remedy) => ({ ...release, remedy })),
  ),
)('a live cluster of $version is rejected without damage: $remedy', async ({ commit, remedy }) => {
  const old = await releasedBuild(commit)
  await using folder = await temporaryFolder('mixed')
  await using cluster = await MixedCluster.create(folder.path, ['level', 'memory', 'level'])
  const [a, b, c] = cluster.specs
  await cluster.start(old, a, b, c)
  const history = await cluster.withClient(await cluster.leader(), writeHistory)
  const ids = await Promise.all(cluster.specs.map((spec) => memberId(cluster, spec)))
  await using writer = new Writer(cluster.specs).start()
  await writer.advance(10)
  const restart = async (build: Build, spec: MemberSpec) => {
    // Fails if the member has crashed.
    await cluster.stop(spec)
    await cluster.start(build, spec)
  }
  const rollTo = async (build: Build, ...specs: MemberSpec[]) => {
    for (const spec of specs) {
      await restart(build, spec)
      await cluster.leader()
    }
  }
  await restart(current, a)
  await expectIsolated(cluster, writer, { minority: a, majority: [b, c] })

  if (remedy === 'stop all') {
    await restart(current, b)
    await expectIsolated(cluster, writer, { minority: c, majority: [a, b] })
    for (const spec of cluster.specs) await cluster.stop(spec)
    await cluster.start(current, a, b, c)
  } else {
    await rollTo(old, a)
    await restart(current, a)
    await rollTo(await releasedBuild(oldestPeerRelease.commit), a, b, c)
    await rollTo(current, a, b, c)
  }
  await writer.advance(5)
  await expectNothingLost(cluster, [writer], history)
  expect(await Promise.all(cluster.specs.map((spec) => memberId(cluster, spec)))).toEqual(ids)
})

test.each(tooOld)(
  'an empty member takes part in $version only after its upgrade',
  async ({ commit }) => {
    await using folder = await temporaryFolder('emptied')
    await using cluster = await MixedCluster.create(folder.path, ['level', 'level', 'level'])
    const [a, b, c] = cluster.specs
    await cluster.start(await releasedBuild(commit), a, b, c)
    const history = await cluster.withClient(await cluster.leader(), writeHistory)
    await cluster.kill(a)
    await rm(a.dataDirectory, { recursive: true })
    const url = `http://${a.endpoint}`
    const joining = await StartedProcess.start({
      command: process.execPath,
      args: [
        entryPoint,
        `--name=${a.name}`,
        `--data-dir=${a.dataDirectory}`,
        `--listen-client-urls=${url}`,
        `--replace=${a.name}`,
        ...clusterFlags(a, cluster.specs),
      ],
      readyText: peerTooOld,
    })
    await joining.stop('SIGTERM', 30_000)

    for (const spec of cluster.running) await cluster.stop(spec)
    await cluster.start(currentBuild(), a, b, c)
    await waitFor('the learner is promoted', () =>
      cluster.withClient(a, writtenKeys).then(
        () => true,
        () => false,
      ),
    )
    await expectNothingLost(cluster, [], history)
  },
)

/**
 * Expects the majority to keep serving, the other member to receive nothing, and the upgraded
 * members to log why.
 */
async function expectIsolated(
  cluster: MixedCluster,
  writer: Writer,
  { minority, majority }: { minority: MemberSpec; majority: readonly MemberSpec[] },
): Promise<void> {
  const status = (spec: MemberSpec) =>
    cluster.withClient(spec, (client) => client.call(AdminService.getRaftStatus, {}))
  const upgraded = majority.includes(cluster.specs[0]) ? majority : [minority]
  for (const spec of upgraded) {
    const { process } = cluster.member(spec)
    await waitFor(`${spec.name} logs the remedy`, () => process.output.includes(peerTooOld))
  }
  await cluster.leader(majority)
  await waitFor('the minority has no leader', async () => (await status(minority)).leaderId === 0n)
  const { commit } = await status(minority)
  await writer.advance(20)
  expect(await status(minority)).toMatchObject({ leaderId: 0n, commit })
}

async function memberId(cluster: MixedCluster, spec: MemberSpec): Promise<bigint> {
  const status = (client: RawClient) => client.call(AdminService.getRaftStatus, {})
  return (await cluster.withClient(spec, status)).nodeId
}

/** Overwrites and deletes a key, and attaches another to a lease. Returns what {@link readHistory} sees then. */
async function writeHistory(client: RawClient): Promise<unknown> {
  const key = bytes('history')
  await client.call(KvService.put, PutRequest.create({ key, value: bytes('first') }))
  await client.call(KvService.put, PutRequest.create({ key, value: bytes('second') }))
  await client.call(KvService.deleteRange, DeleteRangeRequest.create({ key }))
  await client.call(LeaseService.leaseGrant, { id: 1n, ttl: 3600 })
  await client.call(KvService.put, PutRequest.create({ key: bytes('leased'), lease: 1n }))
  return readHistory(client)
}

async function readHistory(client: RawClient): Promise<unknown> {
  const reads = [2, 3, 4, 5].map(async (revision) => {
    const request = RangeRequest.create({ key: bytes('history'), rangeEnd: bytes('z'), revision })
    return (await client.call(KvService.range, request)).kvs
  })
  const request = LeaseTimeToLiveRequest.create({ id: 1n, keys: true })
  const versions = await Promise.all(reads)
  const { grantedTtl, keys } = await client.call(LeaseService.leaseTimeToLive, request)
  expect(versions.map((kvs) => kvs.length)).toEqual([1, 1, 0, 1])
  return { versions, grantedTtl, keys }
}

async function expectNothingLost(
  cluster: MixedCluster,
  writers: readonly Writer[],
  history: unknown,
): Promise<void> {
  await Promise.all(writers.map((writer) => writer.stop()))
  await cluster.leader()
  for (const spec of cluster.specs) {
    const stored = await cluster.withClient(spec, writtenKeys)
    for (const writer of writers) writer.verify(stored)
    expect(await cluster.withClient(spec, readHistory)).toEqual(history)
  }
  await cluster.requireEqualHashes()
}
