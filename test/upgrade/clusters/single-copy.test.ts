import { expect, test } from 'vitest'
import { runCommand } from '../../../src/cli/command.js'
import { connect } from '../../../src/client.js'
import { remedyIn } from '../../remedies/printed.js'
import type { MemberSpec } from '../../support/cluster-processes.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { currentBuild, MixedCluster, releasedBuild } from './mixed-cluster.js'
import { testedReleases } from './tested-releases.js'

async function run({ endpoint }: MemberSpec, words: string) {
  let out = ''
  const stdout = { write: (text: string) => (out += text) }
  const argv = ['node', 'metastore', ...words.split(' ')]
  const env = { ETCDCTL_ENDPOINTS: endpoint }
  const code = await runCommand({ argv, env, stdout, stderr: stdout } as never)
  return { code, out }
}

test.each(testedReleases.filter(({ version }) => version === '0.10.0'))(
  'the single copies of $version are reported until they are confirmed or raised',
  async ({ commit }) => {
    await using folder = await temporaryFolder('single-copy')
    await using cluster = await MixedCluster.create(folder.path, ['level', 'memory', 'level'])
    const [a, b, c] = cluster.specs
    const succeed = async (spec: MemberSpec, words: string) =>
      expect(await run(spec, words)).toMatchObject({ code: 0 })
    await cluster.start(await releasedBuild(commit), a, b, c)
    await cluster.leader()
    await using client = connect([b.endpoint])
    const { topics } = client
    const copiesOf = async (name: string) =>
      (await topics.describe(name)).partitions[0].replicas.length
    for (const name of ['kept', 'raised']) await topics.create(name, { replicas: 1 })
    await topics.producer('raised').send('record')
    for (const spec of cluster.specs) await cluster.stop(spec)
    await cluster.start(currentBuild(), a, b, c)
    await cluster.leader()

    const check = async () => (await run(a, 'status --check')).out
    await expect.poll(check, { timeout: 30_000 }).toContain('one replica: kept, raised')
    const [raise, , confirm] = remedyIn(await check(), 'choose-replica-count').commands
    const follow = (command: string, name: string) =>
      succeed(a, command.replace('metastore ', '').replace('TOPIC', name))
    await follow(confirm, 'kept')
    await expect.poll(check, { timeout: 30_000 }).toContain('1 topic has one replica: raised')
    await expect.poll(check, { timeout: 30_000 }).not.toContain('partitions-')
    await follow(raise, 'raised')
    await expect.poll(() => copiesOf('raised'), { timeout: 30_000 }).toBe(3)
    await expect
      .poll(() => run(a, 'status --check'), { timeout: 30_000 })
      .toMatchObject({ code: 0 })
    expect(await copiesOf('kept')).toBe(1)
    expect((await run(a, 'topic read raised')).out).toContain('record')
  },
)
