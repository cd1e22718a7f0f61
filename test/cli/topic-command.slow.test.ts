import { expect, test } from 'vitest'
import { runCommand } from '../../src/cli/command.js'
import { MetastoreCluster } from '../../src/embed/testing/metastore-cluster.js'

test('describes and deletes a topic while a broker is down', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const { name, endpoints } = await cluster.leader()
  const run = async (words: string) => {
    let printed = ''
    const stdout = { write: (text: string) => (printed += text) }
    const stderr = { write: (text: string) => expect.unreachable(text) }
    const argv = ['node', 'metastore', 'topic', ...words.split(' ')]
    const env = { ETCDCTL_ENDPOINTS: endpoints.join() }
    expect(await runCommand({ argv, env, stdout, stderr } as never)).toBe(0)
    return printed
  }
  await run('create orders --replicas 3')
  const down = cluster.members.find((member) => member.name !== name)?.name ?? ''
  await cluster.kill(down)
  await expect
    .poll(() => run('describe orders'), { timeout: 10_000 })
    .toContain('; under-replicated')
  expect(await run('delete orders')).toMatch(
    new RegExp(`^deleted topic orders with 1 partition\n  broker ${down} .* will clean up later`),
  )
})
