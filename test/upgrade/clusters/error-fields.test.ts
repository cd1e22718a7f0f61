import { expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { AuthService, TopicsService } from '../../../src/wire/generated/services.js'
import { AppendRequest, AuthUserAddRequest, CreateTopicRequest } from '../../../src/wire/index.js'
import { clusterFlags, type MemberSpec } from '../../support/cluster-processes.js'
import { startMember } from '../../support/member-process.js'
import { bytes } from '../../support/requests.js'
import { runLine } from '../../support/run-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { currentBuild, MixedCluster, releasedBuild } from './mixed-cluster.js'
import { testedReleases } from './tested-releases.js'

const flags = ['--heartbeat-interval=50', '--election-timeout=500', '--bcrypt-cost=4']
const partitions = 3

test.each(testedReleases.filter(({ version }) => version === '0.11.0'))(
  "members of $version, which has no error fields, and of this build act on each other's errors",
  async ({ commit }) => {
    const old = await releasedBuild(commit, ...flags)
    const current = currentBuild(...flags)
    await using folder = await temporaryFolder('error-fields')
    await using cluster = await MixedCluster.create(folder.path, ['memory', 'memory', 'memory'])
    const [a, b, c] = cluster.specs
    await Promise.all([cluster.start(old, a, b), cluster.start(current, c)])
    await cluster.leader()
    await createSpreadTopic(cluster, a)
    await overtakeThrough(cluster, a, 1n)
    await overtakeThrough(cluster, c, 2n)

    await cluster.withClient(a, async (client) => {
      await client.call(
        AuthService.userAdd,
        AuthUserAddRequest.create({ name: 'root', password: 'root' }),
      )
      await client.call(AuthService.roleAdd, { name: 'root' })
      await client.call(AuthService.userGrantRole, { user: 'root', role: 'root' })
      await client.call(AuthService.authEnable, {})
    })
    cluster.hasAuthentication = true
    for (const spec of [a, c]) await manageUsersThrough(spec)
    const outputOfMoved = async ({ entryPoint }, peers: MemberSpec[]) => {
      const [port] = await freePorts(1)
      const moved = { ...b, peerUrl: `http://127.0.0.1:${port}` }
      const own = [...clusterFlags(moved, [...peers, moved]), `--replace=${b.name}`, ...flags]
      const dataDirectory = `${folder.path}/moved-${port}`
      const options = {
        entryPoint,
        engine: 'memory',
        name: b.name,
        dataDirectory,
        flags: own,
      } as const
      return startMember(options).then((member) => member.process.kill(), String)
    }
    await cluster.stop(b)
    await cluster.moveLeaderTo(c)
    const [ofOld, ofCurrent] = await Promise.all([
      outputOfMoved(old, [c]),
      outputOfMoved(current, [a]),
    ])
    for (const output of [ofOld, ofCurrent]) expect(output).toContain('etcdctl member update')
    expect(ofOld).not.toContain('member add')
    expect(ofCurrent).toContain('if the rejection says to update the member, do only that')
  },
)

/** Owners need every member upgraded, but root's other user commands do not. */
async function manageUsersThrough({ endpoint }: MemberSpec): Promise<void> {
  const run = (line: string) =>
    runLine(`user ${line} --endpoints ${endpoint} --user root:root`, {}, 'pw')
  await waitFor('root can log in', async () => (await run('list')).code === 0)
  expect(await run('add ann --own a/ --password-stdin')).toMatchObject({
    code: 1,
    err: expect.stringContaining('0.12.0 or later on every member'),
  })
  for (const line of [
    'add bob --read a/ --password-stdin --reuse-name',
    'passwd bob --password-stdin',
    'remove bob --read a/',
    'remove bob',
  ]) {
    expect(await run(line), line).toMatchObject({ code: 0 })
  }
  expect((await run('list')).out).not.toMatch(/ann|bob/)
}

/** Each member leads one partition. */
function createSpreadTopic(cluster: MixedCluster, spec: MemberSpec): Promise<void> {
  return cluster.withClient(spec, async (client) => {
    const topic = CreateTopicRequest.create({ name: 't', partitions, replicationFactor: 1 })
    await client.call(TopicsService.createTopic, topic, 40_000)
    await waitFor('three leaders', async () => {
      const { replicas } = await client.call(TopicsService.describeQuorum, { name: 't' })
      return new Set(replicas.map(({ leaderId }) => leaderId).filter(Boolean)).size === 3
    })
  })
}

/** Sends a producer's second append before its first, to every partition. */
function overtakeThrough(cluster: MixedCluster, spec: MemberSpec, id: bigint): Promise<void> {
  return cluster.withClient(spec, async (client) => {
    for (let partition = 0; partition < partitions; partition++) {
      const append = (producerId: bigint, sequence: number) => {
        const request = { topic: 't', partition, producerId, sequence, records: [bytes('r')] }
        return client.call(TopicsService.append, AppendRequest.create(request))
      }
      const second = append(id, 1)
      // Once this is stored, the leader has rejected the one before it.
      const { baseOffset } = await append(0n, 0)
      const stored = await Promise.all([append(id, 0), second])
      expect(stored.map((each) => each.baseOffset - baseOffset)).toEqual([1, 2])
    }
  })
}
