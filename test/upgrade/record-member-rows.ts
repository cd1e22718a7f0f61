// Usage: npx tsx test/upgrade/record-member-rows.ts
// Records a new single member's data directory, with its bootstrap record and two removed members.
// The memory engine has them only as log commands.
import { asProgram } from '../../src/base/caller.js'
import { Metastore } from '../../src/embed/metastore.js'
import { engineNames } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

for (const engine of engineNames) {
  await using folder = await temporaryFolder('fixture')
  const server = await Metastore.create({ dataDirectory: folder.path, engine })
  await server.client.put('key', 'value')
  const { cluster } = server.replicatedStore
  // A member that never started has no name, and a recovery names a member that has no row.
  const learner = { peerUrls: ['http://127.0.0.1:1'], isLearner: true }
  const { member } = await cluster.addMember(learner, asProgram)
  await cluster.removeMember({ id: member?.id }, asProgram)
  const former = [{ id: 2n, name: 'former', peerUrls: ['http://127.0.0.1:2'] }]
  await cluster.recordRecovery({ id: '3', former, peerUrls: undefined }, AbortSignal.timeout(5000))
  await server.close()
  packFixture('member-rows-0.11.0', engine, folder.path)
}
