import { readdir } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { HistoryService, KvService } from '../../../src/wire/generated/services.js'
import { PutRequest, type RevisionInfo, RevisionKind } from '../../../src/wire/index.js'
import type { MemberSpec } from '../../support/cluster-processes.js'
import type { RawClient } from '../../support/raw-client.js'
import { bytes } from '../../support/requests.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { Load } from './load.js'
import { type Build, currentBuild, MixedCluster, releasedBuild } from './mixed-cluster.js'
import { canShareCluster, testedReleases } from './tested-releases.js'

/** Enough for a member that restarts at once to catch up from the log. */
const catchUpEntries = 400
const flags = ['--snapshot-catchup-entries', `${catchUpEntries}`, '--bcrypt-cost', '4']

test.each(testedReleases.filter(canShareCluster))(
  'a cluster of $version ($commit) is upgraded one member at a time under load',
  async ({ commit }) => {
    const old = await releasedBuild(commit, ...flags)
    const current = currentBuild(...flags)
    await using folder = await temporaryFolder('rolling')
    await using cluster = await MixedCluster.create(folder.path, ['level', 'memory', 'level'])
    const [a, b, c] = cluster.specs
    await cluster.start(old, a, b, c)
    await using load = await Load.start(cluster)
    const restart = async (spec: MemberSpec, build: Build) => {
      await cluster.stop(spec)
      await cluster.start(build, spec)
      await load.checkThrough(spec)
    }
    const restartBySnapshot = async (spec: MemberSpec, build: Build) => {
      await cluster.stop(spec)
      const before = await installedSnapshots(spec)
      await cluster.withClient(await cluster.leader(), outrunLog)
      await cluster.start(build, spec)
      await load.checkThrough(spec)
      const installed = (await installedSnapshots(spec)).filter((name) => !before.includes(name))
      expect(installed, `snapshots installed on ${spec.name}`).not.toEqual([])
    }

    // A snapshot from an old leader to a new follower, then from a new leader to an old follower.
    await cluster.moveLeaderTo(c)
    await restartBySnapshot(a, current)
    await cluster.moveLeaderTo(a)
    await restartBySnapshot(c, old)
    // With a new majority, a member of each engine is rolled back: first the leader, then a follower.
    await restart(b, current)
    await putThrough(cluster, a, 'before a rollback')
    await restart(a, old)
    await restart(a, current)
    await restart(b, old)
    await restart(b, current)
    // The last old member is upgraded while it is the leader.
    await cluster.moveLeaderTo(c)
    await putThrough(cluster, a, 'one old member')
    await restart(c, current)

    for (const key of ['before a rollback', 'one old member']) {
      const { timeMs, author } = await agreedInfo(cluster, key)
      expect([timeMs > 0, author], key).toEqual([true, 'root'])
    }
    for (const spec of cluster.specs) {
      await putThrough(cluster, spec, 'all upgraded')
      const info = await agreedInfo(cluster, 'all upgraded')
      expect(info).toMatchObject({ author: 'root', kind: RevisionKind.CLIENT })
      expect(Math.abs(info.timeMs - Date.now())).toBeLessThan(60_000)
    }
    await load.verify()
    await cluster.requireEqualHashes()
  },
)

async function putThrough(cluster: MixedCluster, spec: MemberSpec, key: string): Promise<void> {
  const request = PutRequest.create({ key: bytes(key) })
  await cluster.withClient(spec, (client) => client.call(KvService.put, request))
}

/** The revision info of the key's last change, which must be the same on all running members. */
async function agreedInfo(cluster: MixedCluster, key: string): Promise<RevisionInfo> {
  const infos: RevisionInfo[] = []
  for (const spec of cluster.running) {
    const response = await cluster.withClient(spec, (client) =>
      client.call(HistoryService.info, { keys: [bytes(key)] }),
    )
    infos.push(...response.infos)
  }
  const [first] = infos
  expect(first.revision).toBeGreaterThan(0)
  expect(infos).toEqual(cluster.running.map(() => first))
  return first
}

/** Writes so many entries that the leader drops those that a stopped member needs. */
async function outrunLog(client: RawClient): Promise<void> {
  const request = PutRequest.create({ key: bytes('filler') })
  for (let round = 0; round < 6; round++) {
    const puts = Array.from({ length: catchUpEntries }, () => client.call(KvService.put, request))
    await Promise.all(puts)
  }
}

/** The LevelDB engine installs each received snapshot in a new folder. */
async function installedSnapshots({ dataDirectory }: MemberSpec): Promise<readonly string[]> {
  const names = await readdir(`${dataDirectory}/level`)
  return names.filter((name) => name.startsWith('state-'))
}
