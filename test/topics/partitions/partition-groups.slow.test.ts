import { afterEach, describe, expect, test } from 'vitest'
import { PartitionMembers, recordsOf, textsOf } from './partition-members.js'

const topic = 7n
let members: PartitionMembers

afterEach(async () => {
  await members.close()
  expect(members.fatal).toEqual([])
})

describe('a partition', () => {
  test('immediately elects its first replica', async () => {
    members = await PartitionMembers.start()
    for (const first of members.ids) {
      const others = members.ids.filter((id) => id !== first)
      const startMs = members.clock.nowMs()
      expect(await members.create(100n + first, [first, ...others])).toBe(first)
      expect(members.clock.nowMs() - startMs).toBeLessThan(500)
    }
  })

  test('numbers records from 0, ignoring other log entries', async () => {
    members = await PartitionMembers.start()
    const leader = members.at(await members.create(topic))
    const { clock } = members
    const one = await clock.complete(leader.append(topic, recordsOf('a', 'b', 'c')))
    const other = await clock.complete(leader.append(topic, recordsOf('d')))
    expect([one, other]).toEqual([{ baseOffset: 0 }, { baseOffset: 3 }])
    const read = await leader.read(topic, 1, { maxRecords: 2 })
    expect([textsOf(read.records), read.nextOffset, read.endOffset]).toEqual([['b', 'c'], 3, 4])
  })

  test('can be read on every replica', async () => {
    members = await PartitionMembers.start()
    const leader = members.at(await members.create(topic))
    await members.clock.complete(leader.append(topic, recordsOf('a', 'b')))
    await members.clock.until(() =>
      members.ids.every((id) => members.at(id).status(topic)?.endOffset === 2),
    )
    for (const id of members.ids) {
      expect(textsOf((await members.at(id).read(topic, 0)).records)).toEqual(['a', 'b'])
    }
  })

  test('lets a reader wait for new records', async () => {
    members = await PartitionMembers.start()
    const leader = members.at(await members.create(topic))
    const waiting = leader.read(topic, 0, {}, { waitMs: 5_000 })
    await members.clock.complete(leader.append(topic, recordsOf('new')))
    expect(textsOf((await members.clock.complete(waiting)).records)).toEqual(['new'])
    const vain = await members.clock.complete(leader.read(topic, 1, {}, { waitMs: 300 }))
    expect(vain).toMatchObject({ records: [], nextOffset: 1, endOffset: 1 })
  })

  test('makes a burst of appends wait in order, and lets another producer go first', async () => {
    members = await PartitionMembers.start()
    const leader = members.at(await members.create(topic, [1n]))
    const large = [Buffer.alloc(7 * 1024 * 1024)]
    const burst = Array.from({ length: 6 }, (_, sequence) =>
      leader.append(topic, large, { origin: { producerId: 1n, sequence } }),
    )
    const appended = Promise.all([...burst, leader.append(topic, recordsOf('small'))])
    const offsets = (await members.clock.complete(appended)).map(({ baseOffset }) => baseOffset)
    expect(offsets).toEqual([0, 1, 2, 3, 5, 6, 4])
  })

  test('confirms its leadership for any number of readers with one round', async () => {
    members = await PartitionMembers.start()
    const leader = members.at(await members.create(topic))
    const readers = Array.from({ length: 10_001 }, () => leader.confirmLeadership(topic))
    await expect(members.clock.complete(Promise.all(readers))).resolves.toHaveLength(10_001)
  })

  test('accepts appends only on the leader', async () => {
    members = await PartitionMembers.start()
    const leader = await members.create(topic)
    const follower = members.at(members.ids.find((id) => id !== leader) ?? 0n)
    await expect(follower.append(topic, recordsOf('a'))).rejects.toMatchObject({
      code: 'not-leader',
      message: `not the leader of partition group 0000000000000007 (leader: member ${leader.toString(16).padStart(16, '0')})`,
    })
    await expect(follower.append(8n, recordsOf('a'))).rejects.toMatchObject({
      code: 'partition-not-found',
    })
    await expect(follower.read(topic, 1)).rejects.toMatchObject({ code: 'offset-out-of-range' })
    await expect(members.at(leader).append(topic, [])).rejects.toMatchObject({ code: 'no-records' })
  })

  test('deduplicates appends and rejects sequence gaps', async () => {
    members = await PartitionMembers.start()
    await members.create(topic, [1n, 2n, 3n])
    const append = (to: bigint, text: string, sequence: number) => {
      const appending = members
        .at(to)
        .append(topic, recordsOf(text), { origin: { producerId: 5n, sequence } })
      return members.clock.complete(
        appending.then(
          ({ baseOffset }) => baseOffset,
          (error: Error) => error.message,
        ),
      )
    }
    expect(await append(1n, 'b', 1)).toBe(
      'sequence number 1 of producer 5 is out of order: expected 0',
    )
    expect([await append(1n, 'a', 0), await append(1n, 'b', 1)]).toEqual([0, 1])
    await members.clock.complete(members.at(1n).transferLeadership(topic, 2n))
    expect([await append(2n, 'a', 0), await append(2n, 'b', 1)]).toEqual([0, 1])
    expect(textsOf((await members.at(2n).read(topic, 0)).records)).toEqual(['a', 'b'])
    for (let sequence = 2; sequence < 18; sequence++) await append(2n, 'c', sequence)
    expect(await append(2n, 'b', 1)).toMatch(/is too old: only the last 16 appends can be retried$/)
  })

  test('accepts the next sequence number as soon as a restarted replica leads', async () => {
    members = await PartitionMembers.start([1n, 2n, 3n], {})
    await members.create(topic)
    const append = (to: bigint, sequence: number) =>
      members.at(to).append(topic, recordsOf('a'), { origin: { producerId: 5n, sequence } })
    await members.clock.complete(append(1n, 0))
    const replicas = members.ids
    for (const id of replicas) members.crash(id, true)
    let appending: ReturnType<typeof append> | undefined
    for (const id of replicas) {
      const groups = await members.open(id)
      groups.onLeaderChange((_group, leaderId) => {
        if (leaderId === id) appending ??= Promise.resolve().then(() => append(id, 1))
      })
      await members.clock.complete(groups.start({ id: topic, replicas }))
    }
    await members.clock.until(() => appending !== undefined)
    expect(await members.clock.complete(Promise.resolve(appending))).toEqual({ baseOffset: 1 })
  })

  test('does not judge sequence numbers on a deposed leader or a lagging follower', async () => {
    members = await PartitionMembers.start()
    await members.create(topic)
    const append = (to: bigint, sequence: number) =>
      members.at(to).append(topic, recordsOf('a'), { origin: { producerId: 5n, sequence } })
    members.isolate(1n)
    const early = append(1n, 1).catch((error: unknown) => error)
    await expect(append(3n, 1)).rejects.toMatchObject({ code: 'not-leader' })
    expect(await members.clock.complete(early)).toMatchObject({ code: 'leader-changed' })
  })

  test('rejects negative sequences, and is not rewound by a duplicate', async () => {
    members = await PartitionMembers.start()
    const leader = members.at(await members.create(topic))
    const append = (sequence: number) =>
      leader.append(topic, recordsOf('a'), { origin: { producerId: 5n, sequence } })
    const results = await members.clock.complete(Promise.all([0, 1, 0, 2].map(append)))
    expect(results.map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 0, 2])
    const commit = leader.status(topic)?.commit
    await expect(members.clock.complete(append(-1))).rejects.toThrow('must be 0 or greater')
    expect(leader.status(topic)?.commit).toBe(commit)
  })

  test('transfers leadership', async () => {
    members = await PartitionMembers.start()
    await members.create(topic, [1n, 2n, 3n])
    const seen: bigint[] = []
    members.at(3n).onLeaderChange((_id, leaderId) => seen.push(leaderId))
    await members.clock.complete(members.at(1n).transferLeadership(topic, 2n))
    expect(await members.leaderOf(topic)).toBe(2n)
    expect(seen.at(-1)).toBe(2n)
  })
})

describe('idle groups', () => {
  test('send only one heartbeat per pair of members', async () => {
    members = await PartitionMembers.start()
    for (let id = 101n; id <= 120n; id++) await members.create(id)
    await members.clock.advance(1_000)
    members.sent.length = 0
    await members.clock.advance(10_000)
    expect(new Set(members.sent.map(({ type }) => type))).toEqual(new Set(['process-heartbeat']))
    expect(members.sent.length).toBe(6 * 50)
  })

  test('elect new leaders within 3 seconds of a member failure', async () => {
    members = await PartitionMembers.start()
    for (let id = 101n; id <= 120n; id++) await members.create(id, [1n, 2n, 3n])
    await members.clock.advance(5_000)
    await members.kill(1n)
    const startMs = members.clock.nowMs()
    for (let id = 101n; id <= 120n; id++) expect(await members.leaderOf(id)).toBe(2n)
    expect(members.clock.nowMs() - startMs).toBeLessThan(3_000)
  })

  test('elect a leader after a network partition and after it heals', async () => {
    members = await PartitionMembers.start()
    await members.create(topic, [1n, 2n, 3n])
    await members.clock.advance(5_000)
    members.isolate(1n)
    await members.clock.until(() => members.at(2n).status(topic)?.role === 'leader')
    await members.clock.complete(members.at(2n).append(topic, recordsOf('a')))
    await members.clock.until(() => members.at(1n).status(topic)?.role !== 'leader')
    members.heal()
    await members.clock.until(() => members.at(1n).status(topic)?.endOffset === 1)
    expect(await members.leaderOf(topic)).toBe(2n)
  })
})

test('members detect that a group was removed', async () => {
  members = await PartitionMembers.start()
  await members.create(topic, [1n, 2n, 3n])
  await members.clock.advance(1_000)
  await members.at(1n).remove(topic)
  expect([members.at(1n).list(), members.at(1n).status(topic)]).toEqual([[], undefined])
  await members.clock.until(() => members.at(2n).status(topic)?.role !== 'follower', 120_000)
  for (const id of members.ids) await members.at(id).remove(topic)
  members.sent.length = 0
  await members.clock.advance(60_000)
  expect(members.sent).toEqual([])
})
