import { cpSync, readdirSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { names, patience } from '../bystanders/operator.js'
import { Incident, runRecover, incidentTimeoutMs as timeout } from './incident.js'

test('everything is lost, and the new machines have other addresses', { timeout }, async () => {
  const incident = await Incident.start()
  await incident.lose(...names)
  for (const name of names) await incident.operator.folders.move(name)

  for (const name of names) await incident.recover(name)
  await incident.expectRecovered()
})

test('all addresses change', { timeout }, async () => {
  const incident = await Incident.start()
  // The backup usually lacks this write. The leader's log has everything that the others have.
  const first = await incident.operator.leader()
  await incident.write(first)
  await incident.kill(...names)
  for (const name of names) await incident.operator.folders.move(name)

  for (const name of new Set([first, ...names])) await incident.recover(name)
  await incident.expectRecovered()
})

test.for(['recover', '--force-new-cluster'])(
  'the lost machines return after %s',
  { timeout },
  async (command) => {
    const incident = await Incident.start()
    const { operator } = incident
    const lost = ['b', 'c']
    const expectRemoved = async () => {
      for (const member of await Promise.all(lost.map((name) => operator.launch(name)))) {
        await expect.poll(() => member.running, patience).toBe(false)
        expect(await member.ended).toMatchObject({ code: 1 })
        expect(member.output).toMatch(/removed.*metastore recover/s)
      }
    }
    await incident.kill(...names)
    if (command === 'recover') await incident.recover('a')
    else await operator.startMember('a', [command])
    await incident.write('a')

    await expectRemoved()
    // They are a quorum of the old cluster, and now nobody can tell them again.
    await operator.member('a').stop()
    await expectRemoved()
    await operator.startMember('a')

    // The flag does not record where the histories parted, so these members may have more.
    const flags = command === 'recover' ? [] : ['--from=cluster']
    for (const name of lost) {
      // The flag removes them, so no recovery waits for them.
      const url = `https://${operator.folders.host(name)}:${operator.folders.port + 1}`
      if (command !== 'recover') await operator.untilPasses(`member add ${name} --peer-urls=${url}`)
      await incident.recover(name, ...flags)
    }
    // Nor does it take over the backup, so this follows the remedy of `backup-not-current`.
    if (command !== 'recover') rmSync(`${operator.folders.backupUrl}/continuous/current`)
    await incident.expectRecovered()
  },
)

test('the cluster returns to a chosen time', { timeout }, async () => {
  const incident = await Incident.start()
  const chosen = await incident.stopAfterMistake()

  await incident.recover('a', '--to', chosen)
  for (const name of ['b', 'c']) await incident.recover(name)
  await incident.expectRecovered()
})

test('recover runs on every machine before any member starts', { timeout }, async () => {
  const incident = await Incident.start()
  await incident.lose(...names)

  for (const name of names) await incident.prepare(name)
  await Promise.all(names.map((name) => incident.operator.startMember(name)))
  await incident.expectRecovered()
})

test('a rehearsal with a copied folder changes nothing in production', { timeout }, async () => {
  const incident = await Incident.start()
  const { operator } = incident
  const { path } = operator.folders
  await using copies = await temporaryFolder('copies')
  const [full, empty] = [`${copies.path}/full`, `${copies.path}/empty`]
  await operator.member('a').stop()
  cpSync(path('a'), full, { recursive: true })
  cpSync(path('a'), empty, { recursive: true, filter: (each) => each !== path('a/data') })
  await operator.startMember('a')
  await operator.untilPasses('status --check')
  const production = async () => ({
    members: await operator.run('member list'),
    backup: readdirSync(path('backups/continuous')),
  })
  const before = await production()

  for (const [folder, ...flags] of [
    [full],
    [full, '--from=local'],
    [full, '--from=cluster'],
    [empty],
    [empty, '--from=backup'],
  ]) {
    const { code, output } = await runRecover(folder, '--yes', ...flags)
    expect(output).toMatch(/rehears/)
    expect(code, output).toBe(1)
  }
  expect(await production()).toEqual(before)
  await incident.expectRecovered()
})
