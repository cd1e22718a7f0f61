import { expect, test } from 'vitest'
import { LeaseService } from '../../../src/wire/generated/lease-service.js'
import { KvService } from '../../../src/wire/generated/services.js'
import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseTimeToLiveRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../../src/wire/index.js'
import { type ServerProcess, startEtcd } from '../../support/member-process.js'
import { RawClient } from '../../support/raw-client.js'
import { bytes, deleteOp, putOp } from '../../support/requests.js'
import { StartedMirror } from '../../support/started-mirror.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { startSubject } from '../subject.js'

test.each(['from', 'to'])('copies a running cluster %s etcd', async (direction) => {
  await using folder = await temporaryFolder('mirror')
  await using etcd = await startEtcd({ dataDirectory: `${folder.path}/etcd` })
  await using subject = await startSubject('level', `${folder.path}/subject`)
  const [source, destination] = direction === 'from' ? [etcd, subject] : [subject, etcd]
  const [left, right] = [new RawClient(source.endpoint), new RawClient(destination.endpoint)]
  try {
    await put(left, 'before/', 3000)
    await using mirror = start(source, destination)
    await put(left, 'meanwhile/', 1000)
    const txn = TxnRequest.create({
      success: [putOp('a', '1'), putOp('b', '2'), deleteOp('before/1')],
    })
    await left.call(KvService.txn, txn)
    await left.call(LeaseService.leaseGrant, LeaseGrantRequest.create({ id: 7n, ttl: 600 }))
    await left.call(KvService.put, PutRequest.create({ key: bytes('lock'), lease: 7n }))
    const many = { key: bytes('before/2'), rangeEnd: bytes('before/3') }
    const { deleted } = await left.call(KvService.deleteRange, DeleteRangeRequest.create(many))
    expect(deleted).toBe(1111)
    const expected = await keysOf(left)
    await waitFor('both have the same keys', async () => (await keysOf(right)) === expected)
    const { kvs } = await right.call(KvService.range, RangeRequest.create(allKeys))
    const [a, b, lock] = ['a', 'b', 'lock'].map((name) => kvs.find(({ key }) => `${key}` === name))
    expect(a?.modRevision).toBe(b?.modRevision)
    const lease = LeaseTimeToLiveRequest.create({ id: lock?.lease })
    expect((await right.call(LeaseService.leaseTimeToLive, lease)).grantedTtl).toBe(600)
    expect(await mirror.stop()).toBe(0)
    expect(mirror.printed).toMatch(/following: 0 revisions behind\n$/)
  } finally {
    left.close()
    right.close()
  }
})

test.each(['from', 'to'])(
  "spares the destination's writes in a copy %s etcd",
  async (direction) => {
    await using folder = await temporaryFolder('mirror')
    await using etcd = await startEtcd({ dataDirectory: `${folder.path}/etcd` })
    await using subject = await startSubject('level', `${folder.path}/subject`)
    const [source, destination] = direction === 'from' ? [etcd, subject] : [subject, etcd]
    const [left, right] = [new RawClient(source.endpoint), new RawClient(destination.endpoint)]
    const write = (client: RawClient, success) =>
      client.call(KvService.txn, TxnRequest.create({ success }))
    const fill = (value: string) =>
      write(
        left,
        Array.from({ length: 128 }, (_, index) => putOp(`${index}`, value)),
      )
    const expectEqual = () =>
      waitFor('both have the same keys', async () => (await keysOf(right)) === (await keysOf(left)))
    try {
      await fill('first')
      await using mirror = start(source, destination)
      await expectEqual()
      await fill('second')
      await expectEqual()
      const { kvs } = await right.call(KvService.range, RangeRequest.create(allKeys))
      expect(new Set(kvs.map(({ modRevision }) => modRevision)).size).toBe(1)
      await write(right, [putOp('127', 'own')])
      const before = await keysOf(right)
      await fill('third')
      expect([await mirror.ended, await keysOf(right)]).toEqual([1, before])
      expect(mirror.printed).toMatch(/another client has written 127 .*again with --overwrite/)
      await write(left, [putOp('127', 'own')])
      await using _again = start(source, destination, '--overwrite-once')
      await expectEqual()
    } finally {
      left.close()
      right.close()
    }
  },
)

function start(
  source: ServerProcess,
  destination: ServerProcess,
  ...flags: string[]
): StartedMirror {
  return new StartedMirror('--from', source.endpoint, '--to', destination.endpoint, ...flags)
}

/** Writes in batches of 100, because each transaction waits for the disk. */
async function put(client: RawClient, prefix: string, count: number): Promise<void> {
  for (let done = 0; done < count; done += 100) {
    const success = Array.from({ length: 100 }, (_, index) =>
      putOp(`${prefix}${done + index}`, `${index}`),
    )
    await client.call(KvService.txn, TxnRequest.create({ success }))
  }
}

const allKeys = { key: bytes('\0'), rangeEnd: bytes('\0') }

async function keysOf(client: RawClient): Promise<string> {
  const { kvs } = await client.call(KvService.range, RangeRequest.create(allKeys))
  return kvs.map(({ key, value }) => `${key}=${value}`).join()
}
