import { cpSync, rmSync } from 'node:fs'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { ProcessRef } from '../../../src/base/time/process-ref.js'
import { textClient } from '../../../src/client/index.js'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { connect } from '../../../src/index.js'
import { createMetastore } from '../../support/embedded-server.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

/** No lease expires during a test. */
const long = { ttlSeconds: 600 }
const expired = { code: 'session-expired' }

/** A server whose data can go back, and a client that stays connected. */
async function rewindable() {
  const folder = await temporaryFolder('lost-writes')
  const [data, copy] = [`${folder.path}/data`, `${folder.path}/copy`]
  const options = { port: await freePort(), dataDirectory: data }
  const restart = async (meanwhile = () => {}) => {
    await site.server.close()
    meanwhile()
    site.server = await createMetastore(options)
  }
  const site = {
    server: await createMetastore(options),
    client: connect(`127.0.0.1:${options.port}`),
    restart,
    backUp: () => restart(() => cpSync(data, copy, { recursive: true })),
    goBack: () =>
      restart(() => {
        rmSync(data, { recursive: true })
        cpSync(copy, data, { recursive: true })
      }),
    keys: async () => (await site.server.client.list('')).map(({ key }) => key),
    watched: (count: number) =>
      expect.poll(() => site.server.store.watchStatus().watchers).toBe(count),
    /** Queues like etcd's Go client, whose lease outlives its locks. */
    async queueOther(name: string) {
      const { id: lease } = await site.server.store.leaseGrant({ ttl: long.ttlSeconds })
      const key = `${name}/${lease.toString(16)}`
      await site.server.store.put({ key: Buffer.from(key), value: Buffer.from('other'), lease })
      return key
    },
    /** A client that notices no restart. */
    unaware(overrides = {}) {
      const calls = { watch: () => ({ create() {}, close() {} }), ...overrides }
      for (const name of ['range', 'txn', 'leaseGrant', 'leaseRevoke', 'leaseKeepAlive'])
        calls[name] ??= (request) => site.server.store[name](request)
      return textClient({ calls, clock: systemClock, processRef: new ProcessRef() })
    },
  }
  onTestFinished(async () => {
    await site.client.close()
    await site.server.close()
    await folder[Symbol.asyncDispose]()
  })
  return site
}

describe('after lost writes', () => {
  test('a holder loses a lock whose key is gone, and keeps any other', async () => {
    const site = await rewindable()
    await using kept = await site.client.lock('kept', long)
    await site.backUp()
    await using gone = await site.client.lock('gone', long)
    await site.goBack()
    await expect.poll(() => gone.lost.reason).toMatchObject(expired)
    await site.watched(1)
    await site.client.put('a', '1', { ifHeld: kept })
    expect(kept.lost.aborted).toBe(false)
  })

  test('a holder loses the lock, and cannot write, when its predecessor returns', async () => {
    const site = await rewindable()
    const others = [await site.queueOther('x'), await site.queueOther('y')]
    const waiting = [site.client.lock('x', long), site.client.lock('y', long)]
    await expect.poll(site.keys).toHaveLength(4)
    await site.backUp()
    for (const key of others) await site.client.delete(key)
    const locks = await Promise.all(waiting)
    await site.goBack()
    // This write waits for the connection, and so is ahead of the holder's check.
    await expect(site.client.put('a', '1', { ifHeld: locks[0] })).rejects.toMatchObject(expired)
    await expect.poll(() => locks.map(({ lost }) => lost.reason)).toMatchObject([expired, expired])
    await Promise.all(locks.map((lock) => lock.release()))
    expect(await site.keys()).toEqual(others)
  })

  test('the server rejects the write of a holder that has not noticed its predecessor', async () => {
    const site = await rewindable()
    const other = await site.queueOther('job')
    let wake: (response: object) => void
    const watch = (listener) => {
      wake = (response) => listener.send(response)
      return { create() {}, close() {} }
    }
    const client = site.unaware({ watch })
    const waiting = client.lock('job', long)
    await expect.poll(() => wake).toBeDefined()
    await site.backUp()
    await site.server.client.delete(other)
    const first = wake
    first({ events: [{ sizeBytes: 0 }] })
    await using lock = await waiting
    await expect.poll(() => wake).not.toBe(first)
    await site.goBack()
    expect(lock.lost.aborted).toBe(false)
    await expect(client.put('a', '1', { ifHeld: lock })).rejects.toMatchObject(expired)
    expect([lock.lost.aborted, await site.server.client.get('a')]).toEqual([true, undefined])
  })

  test('a waiter keeps its place, or joins the queue again if that is gone', async () => {
    const site = await rewindable()
    const holder = await site.client.lock('job', long)
    const early = site.client.lock('job', long)
    await expect.poll(site.keys).toHaveLength(2)
    const before = await site.keys()
    await site.backUp()
    const late = site.client.lock('job', long)
    await expect.poll(site.keys).toHaveLength(3)
    await site.watched(3)
    await site.goBack()
    await expect.poll(site.keys).toHaveLength(3)
    await holder.release()
    expect(before).toContain((await early).key)
    await (await early).release()
    await (await late).release()
    expect(await site.keys()).toEqual([])
  })

  test('an idle client removes what it had given up, and nothing else', async () => {
    const site = await rewindable()
    const { client } = site
    const [lock, leadership, registration, lease] = await Promise.all([
      client.lock('job', long),
      client.elect('boss', 'me', long),
      client.register('web/1', 'up', long),
      client.lease(long),
    ])
    await client.put('leased', '', { lease })
    const other = await site.queueOther('other')
    await site.backUp()
    await Promise.all([lock.release(), leadership.resign(), registration.close(), lease.revoke()])
    await client.delete(other)
    await site.goBack()
    await expect.poll(site.keys).toEqual([other])
  })

  test('a leader proclaims its value again, and observers follow', async () => {
    const site = await rewindable()
    await using leadership = await site.client.elect('boss', 'old', long)
    await using leaders = site.client.leaders('boss')
    const heard: string[] = []
    void (async () => {
      for await (const value of leaders) heard.push(value)
    })()
    await site.backUp()
    await leadership.proclaim('new')
    await expect.poll(() => heard.at(-1)).toBe('new')
    await site.goBack()
    await site.watched(2)
    await expect.poll(() => site.server.client.leader('boss')).toBe('new')
    await expect.poll(() => heard.at(-1)).toBe('new')
    expect(leadership.lost.aborted).toBe(false)
  })

  test('an observer sees another value at a revision that it has seen', async () => {
    const site = await rewindable()
    const key = await site.queueOther('boss')
    await site.backUp()
    const revision = await site.server.client.put(key, 'lost')
    let listener: { interrupted(): void }
    const watch = (its) => {
      listener = its
      return { create() {}, close() {} }
    }
    await using leaders = site.unaware({ watch }).leaders('boss')
    expect((await leaders.next()).value).toBe('lost')
    const next = leaders.next()
    await site.goBack()
    expect(await site.server.client.put(key, 'reused')).toBe(revision)
    listener.interrupted()
    expect((await next).value).toBe('reused')
  })

  test('a registration writes its value again, also over the key that it had replaced', async () => {
    const site = await rewindable()
    const { client } = site
    await client.put('replaced', 'predecessor')
    await using updated = await client.register('updated', 'old', long)
    await site.backUp()
    await updated.update('up')
    await using replaced = await client.register('replaced', 'up', long)
    await using gone = await client.register('gone', 'up', long)
    await site.goBack()
    const values = async () => (await site.server.client.list('')).map(({ value }) => value)
    await expect.poll(values).toEqual(['up', 'up', 'up'])
    await expect.poll(() => [updated, replaced, gone].every((it) => it.registered)).toBe(true)
  })

  test('a holder that was denied a read still notices that its key is gone', async () => {
    const site = await rewindable()
    const range = vi.fn().mockRejectedValue(new MetastoreError('permission-denied'))
    await site.backUp()
    await using lock = await site.unaware({ range }).lock('job', long)
    await site.goBack()
    range.mockImplementation((request) => site.server.store.range(request))
    await expect.poll(() => lock.lost.reason).toMatchObject(expired)
  })
})

test('a restart changes nothing, not even a value that another client has proclaimed', async () => {
  const site = await rewindable()
  const { client } = site
  await (await client.lock('job', long)).release()
  await using lock = await client.lock('job', long)
  await using leadership = await client.elect('boss', 'old', long)
  await leadership.proclaim('new')
  await using _registration = await client.register('web/1', 'up', long)
  const [{ key }] = await client.list('boss/')
  await site.server.store.put({ key: Buffer.from(key), value: Buffer.from('!'), ignoreLease: true })
  const before = await client.range('')
  await site.restart()
  await site.watched(3)
  expect(await client.range('')).toEqual(before)
  expect([lock.lost.aborted, leadership.lost.aborted]).toEqual([false, false])
})

test('ifHeld takes two reads of a transaction, and drops neither to fit', async () => {
  await using server = await createMetastore({ maxTxnOps: 4 })
  await using ifHeld = await server.client.lock('job')
  const readAndWrite = (reads: number) =>
    server.client.transact(
      async (tx) => {
        for (let at = 0; at < reads; at++) await tx.get(`k${at}`)
        for (let at = 0; at < 4; at++) tx.put(`done${at}`, `${reads}`)
      },
      { ifHeld },
    )
  await readAndWrite(2)
  await expect(readAndWrite(3)).rejects.toMatchObject({
    code: 'too-many-operations',
    message: expect.stringContaining('ifHeld counts as two reads'),
  })
  expect([await server.client.get('done0'), ifHeld.lost.aborted]).toEqual(['2', false])
})
