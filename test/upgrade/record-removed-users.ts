// Usage: npx tsx test/upgrade/record-removed-users.ts
// Records a single member's data directory after the user `gone` was removed, and a snapshot of it.
import { Metastore } from '../../src/embed/metastore.js'
import { boundStore } from '../support/bound-store.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

await using folder = await temporaryFolder('fixture')
const server = await Metastore.create({ dataDirectory: folder.path, engine: 'level' })
const { auth } = boundStore(server.replicatedStore)
const name = 'gone'
await auth.change({
  userAdd: { name, password: '', hashedPassword: '', options: { noPassword: true } },
})
await auth.change({ userDelete: { name } })
await using saved = await temporaryFolder('fixture')
await runLine(`snapshot save ${saved.path}/saved.db --endpoints ${server.endpoints[0]}`, {})
await server.close()
packFixture('removed-users', 'snapshot', saved.path)
packFixture('removed-users', 'level', folder.path)
