// Usage: npx tsx test/member/migrations/write-old-cluster.ts PATH_OF_A_BUILT_CABC7D8_CHECKOUT
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { contentsOf, memberNames, packCluster } from './old-cluster.js'

const load = (path: string) => import(pathToFileURL(join(process.argv[2], 'dist', path)).href)
const { Metastore } = await load('index.js')
const { RaftNode } = await load('node/raft-node.js')
const { FileLog } = await load('node/log/file-log.js')
const { Sweeper } = await load('mvcc/sweeping/sweeper.js')

// Use small limits so that a little data produces several segments and snapshots.
const { open } = RaftNode
RaftNode.open = (options) => {
  const storage = { ...options.storage, segmentBytes: 8192, snapshotThresholdBytes: 4096 }
  return open.call(RaftNode, { ...options, storage, catchUpEntries: 60 })
}
let beforeLogReplaced = () => {}
const { append } = FileLog.prototype
FileLog.prototype.append = function (write) {
  if (write.snapshot !== undefined) beforeLogReplaced()
  return append.call(this, write)
}
const { sweep } = Sweeper.prototype
const bytes = (text: string) => Buffer.from(text, 'latin1')

for (const engine of ['level', 'memory']) {
  await using live = await temporaryFolder('live')
  await using crashed = await temporaryFolder('crashed')
  const capture = (...path: string[]) => {
    rmSync(join(crashed.path, ...path), { recursive: true, force: true })
    cpSync(join(live.path, ...path), join(crashed.path, ...path), { recursive: true })
  }
  const ports = await freePorts(3)
  const initialCluster = Object.fromEntries(
    memberNames.map((name, at) => [name, `http://127.0.0.1:${ports[at]}`]),
  )
  const start = (name: string) => {
    const dataDirectory = join(live.path, name)
    return Metastore.create({ engine, name, initialCluster, dataDirectory, rangeCacheFileBytes: 0 })
  }
  const [current, unapplied, stopped] = await Promise.all(memberNames.map(start))
  const { store } = current
  const put = (key: string, value: string, more = {}) =>
    store.put({ key: bytes(key), value: bytes(value), ...more })
  const churn = async (count: number) => {
    for (let at = 0; at < count; at++) {
      await put(`key/${at % 7}`, `value ${at} `.repeat(8))
      if (at % 9 === 4) await store.deleteRange({ key: bytes('key/2'), rangeEnd: bytes('key/5') })
    }
  }
  Sweeper.prototype.sweep = sweep
  for (const id of [1n, 2n, -3n]) await store.leaseGrant({ id, ttl: 3600 })
  await put('large', 'x'.repeat(5000))
  await put('binary\0\xff', '', { lease: 1n })
  await put('revoked', 'gone', { lease: 2n })
  // Later releases keep topic metadata under such names.
  await put('__metastore/topics/applied', 'kept', { lease: -3n })
  await stopped.close()
  await churn(80)
  await store.compact({ revision: store.header().revision - 20, physical: true })
  await churn(80)
  // This compaction is never swept. Its revision is a deletion.
  Sweeper.prototype.sweep = async () => {}
  const deletion = await store.deleteRange({ key: bytes('key/0'), rangeEnd: bytes('key/2') })
  await store.compact({ revision: deletion.header.revision })

  beforeLogReplaced = () => capture('installing')
  const installing = await start('installing')
  await installing.store.range({ key: bytes('large') })
  await unapplied.store.range({ key: bytes('large') })
  capture('unapplied')
  await put('__metastore/brokers/unapplied', 'kept')
  await put('__metastore/deleted', 'gone')
  await store.deleteRange({ key: bytes('__metastore/d'), rangeEnd: bytes('__metastore/e') })
  await store.txn({
    compare: [],
    success: [
      { requestPut: { key: bytes('__metastore/txn'), value: bytes('kept'), ...plainPut() } },
    ],
    failure: [],
  })
  await store.leaseRevoke({ id: 2n })
  await put('large', '', { ignoreValue: true, lease: 1n })
  await churn(10)
  const contents = await contentsOf(unapplied.store)
  capture('unapplied', 'log')
  capture('current')
  await Promise.all([current, unapplied, installing].map((member) => member.close()))
  packCluster(engine, crashed.path, contents)
}

function plainPut() {
  return { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false }
}
