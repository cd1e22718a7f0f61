// 0.8.0 is the only release that recovers without offers and forks.
import { expect, test } from 'vitest'
import { names } from '../../cluster/bystanders/operator.js'
import {
  Incident,
  runRecover,
  incidentTimeoutMs as timeout,
} from '../../cluster/recover/incident.js'
import { releasedBuild } from './mixed-cluster.js'
import { releasedBackup } from './tested-releases.js'

const old = (await releasedBuild('2896b61')).entryPoint

/** Returns the leader first, because its log has everything that the others have. */
async function crash(incident: Incident): Promise<string[]> {
  const leader = await incident.operator.leader()
  await incident.write(leader)
  await incident.kill(...names)
  return [...new Set([leader, ...names])]
}

test('finishes a recovery that 0.8.0 prepared from local data', { timeout }, async () => {
  const incident = await Incident.start(releasedBackup, old)
  for (const name of await crash(incident)) await incident.prepare(name)

  await Promise.all(names.map((name) => incident.operator.startMember(name)))
  await incident.expectRecovered()
})

test('finishes a recovery that 0.8.0 prepared with --to, once that is repeated', {
  timeout,
}, async () => {
  const incident = await Incident.start(releasedBackup, old)
  const chosen = await incident.stopAfterMistake()
  await incident.prepare('a', '--to', chosen)
  for (const name of ['b', 'c']) await incident.prepare(name)

  // 0.8.0 did not record which later writes the operator gave up.
  const folder = incident.operator.folders.path('a')
  const { code, output } = await runRecover(folder, '--yes', '--to', chosen)
  expect(code, output).toBe(0)
  await Promise.all(names.map((name) => incident.operator.startMember(name)))
  await incident.expectRecovered()
})
