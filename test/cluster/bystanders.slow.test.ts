import { expect, test } from 'vitest'
import { Bystanders } from './bystanders/bystanders.js'
import { Operator } from './bystanders/operator.js'

/** How the clients report a connection that broke under a request. */
const brokenConnection =
  /Connection dropped|ECONNRESET|EPIPE|transport is closing|error reading from server/

/**
 * A removed member cannot learn the outcome of the requests that it still has. etcd 3.4 fails them
 * too, with "raft: stopped" or a dropped connection.
 */
const stoppedMember = /etcdserver: server stopped/

test("routine procedures do not disturb other people's clients", async () => {
  const operator = await Operator.start()
  const { folders } = operator
  const bystanders = await Bystanders.start(operator.access)

  const loads = (name: string) =>
    operator.member(name).output.split('loaded TLS certificate').length
  const earlierLoads = ['a', 'b', 'c'].map((name) => [name, loads(name)] as const)
  await folders.setUp('cert renew')
  for (const [name, count] of earlierLoads)
    await expect.poll(() => loads(name)).toBeGreaterThan(count)
  await bystanders.expectUndisturbed('a certificate renewal')

  await operator.restartEach(bystanders)
  await bystanders.expectUndisturbed('a rolling restart')

  const lost = await operator.leader()
  await bystanders.excusing(brokenConnection, () => operator.member(lost).kill())
  folders.wipe(lost)
  // Half the default still outlasts a lease, and the 5 s after which a waiting member listens.
  await operator.startMember(lost, ['--auto-replace-after=15s'])
  await bystanders.expectUndisturbed('an automatic replacement')

  await folders.setUp(`cert member d=${folders.host('d')}:${folders.port}`)
  await operator.run(`member add d --peer-urls https://${folders.host('d')}:${folders.port + 1}`)
  await operator.startMember('d')
  await operator.run('member promote d')
  await bystanders.expectUndisturbed('the addition of a member')

  const removed = await operator.leader()
  await bystanders.excusing(stoppedMember, async () => {
    await operator.run(`member remove ${removed}`)
    expect(await operator.member(removed).ended).toMatchObject({ code: 1 })
  })
  await bystanders.expectUndisturbed('the removal of a member')
}, 300_000)
