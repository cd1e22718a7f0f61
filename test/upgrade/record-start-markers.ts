// Usage: npx tsx test/upgrade/record-start-markers.ts
// Records a single member's data directory with the files `forced-ID` and `overruled-ID`,
// and then with `removed-ID` and `superseded-ID`. Also records an empty directory with `added-later-ID`.
import { systemFileSystem } from '../../src/base/disk/file-system.js'
import { Metastore } from '../../src/embed/metastore.js'
import { laterMemberId, Markers } from '../../src/member/data-directory/markers.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

await using folder = await temporaryFolder('fixture')
const server = await Metastore.create({ dataDirectory: folder.path, engine: 'level' })
const { header } = await server.store.put({ key: Buffer.from('key'), value: Buffer.from('value') })
await server.close()
const markers = new Markers(systemFileSystem, folder.path)
for (const kind of ['forced', 'overruled'] as const) await markers.write(kind, header.memberId)
packFixture('start-markers', 'level', folder.path)
await markers.clear('forced', 'overruled')
await markers.write('removed', header.memberId)
packFixture('start-markers-2', 'level', folder.path)
await markers.write('superseded', header.memberId)
packFixture('start-markers-superseded', 'level', folder.path)

await using empty = await temporaryFolder('fixture')
await new Markers(systemFileSystem, empty.path).write('added-later', laterMemberId('b'))
packFixture('start-markers-3', 'level', empty.path)
