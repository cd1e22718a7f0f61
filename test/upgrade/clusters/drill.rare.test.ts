import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { ClusterService, KvService, TopicsService } from '../../../src/wire/generated/services.js'
import { DescribeTopicRequest, MemberListRequest, PutRequest } from '../../../src/wire/index.js'
import { initialClusterOf, type MemberSpec } from '../../support/cluster-processes.js'
import { entryPoint } from '../../support/member-process.js'
import { bytes } from '../../support/requests.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { DeployedCluster } from './deployed-cluster.js'
import { Load, topic } from './load.js'
import { type Build, currentBuild, releasedBuild } from './mixed-cluster.js'
import { latestRelease } from './tested-releases.js'

test('the procedures of the manual, one after another, lose nothing', async () => {
  await using folder = await temporaryFolder('drill')
  const archive = join(folder.path, 'archive')
  const flags = ['--bcrypt-cost=4', `--backup-directory=${archive}`, '--backup-continuous']
  const old = await releasedBuild(latestRelease.commit, ...flags)
  const current = currentBuild(...flags)
  await using cluster = await DeployedCluster.inFolder(folder.path)
  const [a, b, c] = cluster.specs
  await cluster.start(old, a, b, c)
  await using load = await Load.start(cluster)
  const operator = new Operator(cluster, load)

  await operator.replaceVolume(a, current)
  for (const spec of [b, c]) await operator.restart(spec, current)
  await operator.replaceVolume(c, old)
  // The /readyz of 0.4.0 does not wait for a replacement's replicas.
  await fullyReplicated(cluster)
  await operator.restart(c, current)
  // No initial member is left after this one.
  await operator.replaceVolume(b, current)
  await operator.restartAll(old)
  await expectOneTimeline(cluster, archive)
  await operator.restartAll(current)
  await operator.replaceVolume(a, withFlags(current, `--replace=${a.name}`))
  await expectOneTimeline(cluster, archive)
  await operator.forceNewCluster(a, current)
  for (const spec of [b, c]) await operator.rejoin(spec, current)
  await operator.restartAll(old)
  await load.verify()
  await cluster.requireEqualHashes()

  await operator.restartAll(current)
  await operator.restore(join(folder.path, 'backup.db'), current)
  await load.verifyStored()
  await cluster.requireEqualHashes()
  await fullyReplicated(cluster)
}, 300_000)

/** Follows the manual, and takes the next step as soon as every member is ready. */
class Operator {
  readonly #cluster: DeployedCluster
  readonly #load: Load

  constructor(cluster: DeployedCluster, load: Load) {
    this.#cluster = cluster
    this.#load = load
  }

  async restart(spec: MemberSpec, build: Build): Promise<void> {
    await this.#cluster.stop(spec)
    await this.#start(build, spec)
  }

  async restartAll(build: Build): Promise<void> {
    for (const spec of this.#cluster.specs) await this.restart(spec, build)
  }

  async replaceVolume(spec: MemberSpec, build: Build): Promise<void> {
    await this.#cluster.kill(spec)
    await this.#cluster.discardVolume(spec)
    await this.#start(build, spec)
  }

  async forceNewCluster(survivor: MemberSpec, build: Build): Promise<void> {
    const cluster = this.#cluster
    const [first, second] = cluster.specs.filter((spec) => spec !== survivor)
    // With one member down, the survivor stores every acknowledged write, so none may be lost.
    await cluster.kill(first)
    await this.#load.advance()
    await cluster.kill(second)
    await this.restart(survivor, withFlags(build, '--force-new-cluster'))
    await this.restart(survivor, build)
  }

  async rejoin(spec: MemberSpec, build: Build): Promise<void> {
    const cluster = this.#cluster
    const leader = await cluster.leader()
    await cluster.discardVolume(spec)
    const { member } = await cluster.withClient(leader, (client) =>
      client.call(ClusterService.memberAdd, { peerUrls: [spec.peerUrl], isLearner: true }),
    )
    await cluster.start(build, spec)
    await cluster.withClient(leader, (client) =>
      waitFor(`${spec.name} is promoted`, async () => {
        const result = await client.unary(ClusterService.memberPromote, { id: member.id })
        if ('failure' in result) expect(result.failure.message).toContain('in sync with leader')
        return 'response' in result
      }),
    )
    await cluster.ready()
  }

  async restore(file: string, build: Build): Promise<void> {
    const cluster = this.#cluster
    const { specs } = cluster
    await snapshot(
      'save',
      file,
      '--include-records',
      `--endpoints=${specs[0].endpoint}`,
      '--user=root:root',
    )
    await cluster.kill(...specs)
    for (const spec of specs) {
      await cluster.discardVolume(spec)
      await snapshot(
        'restore',
        file,
        `--name=${spec.name}`,
        `--data-dir=${spec.dataDirectory}`,
        `--initial-advertise-peer-urls=${spec.peerUrl}`,
        `--initial-cluster=${initialClusterOf(specs)}`,
      )
    }
    await cluster.start(build, ...specs)
    await cluster.ready()
  }

  async #start(build: Build, spec: MemberSpec): Promise<void> {
    await this.#cluster.start(build, spec)
    await this.#cluster.ready()
  }
}

function withFlags(build: Build, ...flags: readonly string[]): Build {
  return { ...build, flags: [...build.flags, ...flags] }
}

/** Runs `metastore snapshot`, which must succeed, and returns its standard output. */
async function snapshot(...words: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [entryPoint, 'snapshot', ...words])).stdout
}

/** Waits until every partition has a working replica on each member. */
async function fullyReplicated(cluster: DeployedCluster): Promise<void> {
  await cluster.withClient(await cluster.leader(), async (client) => {
    const { members } = await client.call(ClusterService.memberList, MemberListRequest.create())
    expect(members).toHaveLength(3)
    const request = DescribeTopicRequest.create({ name: topic, linearizable: true })
    await waitFor('the topic is fully replicated', async () => {
      const { partitions } = (await client.call(TopicsService.describeTopic, request)).topic
      return partitions.every(
        ({ replicas, movingTo, isUnderReplicated }) =>
          !isUnderReplicated &&
          movingTo.length === 0 &&
          members.every(({ id }) => replicas.some((replica) => replica.brokerId === id)),
      )
    })
  })
}

/** The archive reaches a new write, without a second timeline or a gap. */
async function expectOneTimeline(cluster: DeployedCluster, archive: string): Promise<void> {
  const { header } = await cluster.withClient(await cluster.leader(), (client) =>
    client.call(KvService.put, PutRequest.create({ key: bytes('archived') })),
  )
  const list = async () => JSON.parse(await snapshot('list', archive, '--json')).timelines
  await waitFor('the write is archived', async () =>
    (await list()).some(({ periods }) => periods.at(-1)?.last.revision >= header.revision),
  )
  expect(await list()).toMatchObject([{ periods: [{}], gaps: [] }])
  await snapshot('list', archive, '--verify')
}
