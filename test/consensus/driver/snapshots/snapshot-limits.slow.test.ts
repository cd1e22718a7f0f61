import { describe, expect, test } from 'vitest'
import type {
  PeerReceiver,
  SnapshotRequest,
  StateMachine,
} from '../../../../src/consensus/driver/index.js'
import { configurationOf } from '../../../../src/consensus/raft/index.js'
import { type Persistence, type SendSnapshot, SnapshotGroup } from '../snapshot-group.js'

const tickMs = 100
/** More entries than a leader of these groups retains. */
const manyEntries = 100

/** Starts `count` members, with `lateCount` followers behind the leader's retained log. */
async function groupWithLate(count: number, lateCount: number, send: SendSnapshot) {
  const group = new SnapshotGroup('volatile', 1, count)
  const leader = await group.start()
  const late = [...group.members.keys()].filter((id) => id !== leader.id).slice(0, lateCount)
  const captures = { made: 0, open: 0 }
  const capture = leader.machine.capture.bind(leader.machine)
  leader.machine.capture = () => {
    captures.made++
    captures.open++
    return { ...capture(), close: () => void captures.open-- }
  }
  for (const id of late) group.network.isolate(id)
  await group.write(manyEntries)
  group.send = send
  group.network.heal()
  return { group, leader, late, captures }
}

/** Hangs until the sender cancels it. */
const silent: SendSnapshot = (_request, _pieces, signal) =>
  new Promise((_resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason))
  })

describe('a leader', () => {
  test('sends snapshots to two followers at a time', async () => {
    const begun: bigint[] = []
    let release = () => {}
    const held = new Promise<void>((resolve) => {
      release = resolve
    })
    const { group, late, captures } = await groupWithLate(7, 3, async (request, chunks, signal) => {
      begun.push(request.to)
      await held
      await group.sendOverNetwork(request, chunks, signal)
    })
    await group.clock.until(() => begun.length === 2)
    await group.clock.advance(10_000)
    expect(begun).toHaveLength(2)
    expect(captures).toEqual({ made: 2, open: 2 })
    release()
    await group.settled()
    expect([...begun].sort()).toEqual(late)
    expect(captures).toEqual({ made: 3, open: 0 })
    await group.close()
  })

  test('cancels a transfer that made no progress for a minute, and starts another one', async () => {
    const begunAtMs: number[] = []
    const endedAtMs: number[] = []
    const { group, captures } = await groupWithLate(3, 1, (request, chunks, signal) => {
      begunAtMs.push(group.clock.nowMs())
      if (begunAtMs.length > 1) return group.sendOverNetwork(request, chunks, signal)
      return silent(request, chunks, signal).catch((error) => {
        endedAtMs.push(group.clock.nowMs())
        throw error
      })
    })
    await group.clock.until(() => endedAtMs.length === 1, 120_000)
    const [begun = 0] = begunAtMs
    const [ended = 0] = endedAtMs
    expect(ended - begun).toBeGreaterThanOrEqual(60_000)
    expect(ended - begun).toBeLessThanOrEqual(60_000 + tickMs)
    expect(group.errors).toMatchObject([{ code: 'request-timed-out' }])
    await group.settled()
    expect(begunAtMs).toHaveLength(2)
    expect(captures).toEqual({ made: 2, open: 0 })
    await group.close()
  })

  test('does not cancel a slow transfer that makes progress every minute', async () => {
    const begunAtMs: number[] = []
    let chunkCount = 0
    const { group } = await groupWithLate(3, 1, (request, chunks, signal) => {
      begunAtMs.push(group.clock.nowMs())
      async function* slowly(): AsyncGenerator<Buffer> {
        for await (const chunk of chunks) {
          await new Promise<void>((resolve) => group.clock.schedule(40_000, resolve))
          chunkCount++
          yield chunk
        }
      }
      return group.sendOverNetwork(request, slowly(), signal)
    })
    await group.settled(900_000)
    expect(chunkCount).toBeGreaterThan(3)
    expect(begunAtMs).toHaveLength(1)
    expect(group.clock.nowMs() - (begunAtMs[0] ?? 0)).toBeGreaterThan(120_000)
    expect(group.errors).toEqual([])
    await group.close()
  })

  test('waits a second after a rejected snapshot', async () => {
    const begunAtMs: number[] = []
    const { group } = await groupWithLate(3, 1, async (request, chunks, signal) => {
      begunAtMs.push(group.clock.nowMs())
      if (begunAtMs.length <= 3) throw new Error('no room')
      await group.sendOverNetwork(request, chunks, signal)
    })
    await group.settled()
    const pauses = begunAtMs.slice(1).map((atMs, before) => atMs - (begunAtMs[before] ?? 0))
    expect(pauses).toHaveLength(3)
    for (const pauseMs of pauses) {
      expect(pauseMs).toBeGreaterThanOrEqual(1000)
      expect(pauseMs).toBeLessThanOrEqual(1000 + 2 * tickMs)
    }
    await group.close()
  })

  test('cancels all transfers when it loses its leadership', async () => {
    const reasons: unknown[] = []
    const { group, leader, captures } = await groupWithLate(5, 2, (request, chunks, signal) =>
      silent(request, chunks, signal).catch((error) => {
        reasons.push(error)
        throw error
      }),
    )
    await group.clock.until(() => captures.open === 2)
    group.send = undefined
    group.network.isolate(leader.id)
    await group.clock.until(() => reasons.length === 2)
    expect(reasons).toMatchObject([{ code: 'leader-changed' }, { code: 'leader-changed' }])
    expect(leader.node.status().state).not.toBe('leader')
    expect(captures).toEqual({ made: 2, open: 0 })
    group.network.heal()
    await group.settled()
    await group.close()
  })
})

describe('a follower', () => {
  /**
   * Chunks that never arrive. `seen.ended` tells whether the reader has stopped waiting for them.
   */
  function stuckChunks() {
    const seen = { ended: false }
    const chunks: AsyncIterableIterator<Buffer> = {
      next: () => new Promise(() => {}),
      return: async () => {
        seen.ended = true
        return { done: true, value: undefined }
      },
      [Symbol.asyncIterator]: () => chunks,
    }
    return { chunks, seen }
  }

  async function started() {
    const group = new SnapshotGroup('in-memory')
    const receivers = new Map<bigint, PeerReceiver>()
    group.receiver = (id, receiver) => {
      receivers.set(id, receiver)
      return receiver
    }
    const leader = await group.start()
    await group.write(10)
    await group.settled()
    const to = await group.follower()
    const snapshot = { index: 1000, term: 1, configuration: configurationOf([1n, 2n, 3n]) }
    const { term: present } = leader.node.status()
    /** Starts receiving a snapshot whose term is `later` terms ahead. */
    const take = (later: number) => {
      const term = present + later
      const request: SnapshotRequest = {
        type: 'snapshot-request',
        from: leader.id,
        to,
        term,
        snapshot,
      }
      const { chunks, seen } = stuckChunks()
      const outcome = (receivers.get(to) as PeerReceiver).receiveSnapshot(request, chunks).then(
        () => 'taken',
        (error) => error.code,
      )
      return { outcome, seen }
    }
    return { group, to, take }
  }

  test('receives one snapshot at a time, preferring the newer one', async () => {
    const { group, take } = await started()
    const first = take(2)
    await group.clock.advance(tickMs)
    expect(first.seen.ended).toBe(false)
    const refused = take(1)
    expect(await group.clock.complete(refused.outcome)).toBe('leader-changed')
    expect(first.seen.ended).toBe(false)
    const second = take(2)
    expect(await group.clock.complete(first.outcome)).toBe('leader-changed')
    expect(first.seen.ended).toBe(true)
    await group.clock.advance(tickMs)
    expect(second.seen.ended).toBe(false)
    await group.write(5)
    await group.settled()
    await group.close()
    expect(await second.outcome).toBe('server-stopped')
    expect(second.seen.ended).toBe(true)
  })

  test('cancels a snapshot when it closes, and leaves no files', async () => {
    const { group, to, take } = await started()
    const { outcome } = take(1)
    await group.clock.advance(tickMs)
    await group.clock.complete(group.member(to).node.close())
    group.members.delete(to)
    expect(await outcome).toBe('server-stopped')
    const files = await group.clock.complete(group.disk(to).list('/data/member/snapshots'))
    expect(files).toEqual([])
    await group.close()
  })
})

/** Longer than a leader waits for progress. */
const slowMs = 200_000
const limitMs = 3_600_000

/**
 * Starts a group with a follower that needs a snapshot, and whose state machine takes `workMs` to
 * restore it after the last chunk. `receiver` can change how the follower receives snapshots.
 */
async function groupWithSlow(
  persistence: Persistence,
  workMs = slowMs,
  receiver: (inner: PeerReceiver) => PeerReceiver = (inner) => inner,
) {
  const group = new SnapshotGroup(persistence)
  const requests: SnapshotRequest[] = []
  group.receiver = (_id, inner) => {
    const { receiveSnapshot } = receiver(inner)
    return {
      receive: (message) => inner.receive(message),
      connected: (peer) => inner.connected(peer),
      handleRequest: (...request) => inner.handleRequest(...request),
      receiveSnapshot: (request, ...rest) => {
        requests.push(request)
        return receiveSnapshot(request, ...rest)
      },
    }
  }
  await group.start()
  await group.write(10)
  const slow = await group.follower()
  const work = { begun: 0, done: 0 }
  slowDown(group, group.member(slow).machine, workMs, work)
  group.network.isolate(slow)
  await group.write(100)
  group.network.heal()
  await group.clock.until(() => work.begun === 1)
  return { group, slow, work, requests }
}

function slowDown(
  { clock }: SnapshotGroup,
  machine: StateMachine,
  workMs: number,
  work: { begun: number; done: number },
): void {
  const receive = machine.restore.bind(machine)
  machine.restore = async (source) => {
    const state = await receive(source)
    work.begun++
    await new Promise<void>((resolve) => void clock.schedule(workMs, resolve))
    work.done++
    return state
  }
}

describe.each(['on-disk', 'in-memory', 'volatile'] as const)(
  'a follower whose state machine is %s',
  (persistence) => {
    test('may install a snapshot for minutes while the leader waits', async () => {
      const { group, work, requests } = await groupWithSlow(persistence)
      await group.settled(limitMs)
      expect(requests).toHaveLength(1)
      expect(work).toEqual({ begun: 1, done: 1 })
      expect(group.errors).toEqual([])
      await group.close()
    })

    test('installs a complete snapshot even if the leader cancels it, then catches up from the log', async () => {
      const { group, work, requests } = await groupWithSlow(persistence, slowMs, (inner) => ({
        ...inner,
        // Simulate a member that reports no progress.
        receiveSnapshot: (request, chunks) => inner.receiveSnapshot(request, chunks),
      }))
      await group.settled(limitMs)
      expect(group.errors.length).toBeGreaterThan(1)
      expect(requests.length).toBeGreaterThan(1)
      expect(work).toEqual({ begun: 1, done: 1 })
      await group.close()
    })

    test('installs a complete snapshot after a disconnect, and needs no second one when only a few entries behind', async () => {
      const { group, slow, work, requests } = await groupWithSlow(persistence)
      for (let sent = 2; sent <= 4; sent++) {
        group.network.isolate(slow)
        await group.write(3)
        await group.clock.advance(2_000)
        group.network.heal()
        await group.clock.until(() => requests.length === sent)
      }
      await group.settled(limitMs)
      expect(work).toEqual({ begun: 1, done: 1 })
      await group.close()
    })

    test('installs a complete snapshot across a leader change', async () => {
      const { group, work, requests } = await groupWithSlow(persistence)
      const before = await group.leader()
      group.network.isolate(before.id)
      await group.clock.until(() => before.node.status().state !== 'leader')
      const after = await group.leader()
      expect(after.id).not.toBe(before.id)
      await group.clock.until(() => requests.some(({ from }) => from === after.id))
      group.network.heal()
      await group.settled(limitMs)
      expect(work).toEqual({ begun: 1, done: 1 })
      await group.close()
    })

    test('gets a second snapshot if the entries after the first were compacted', async () => {
      const { group, slow, work, requests } = await groupWithSlow(persistence)
      group.network.isolate(slow)
      await group.write(100)
      group.network.heal()
      await group.clock.until(() => requests.length === 2)
      await group.settled(limitMs)
      expect(work).toEqual({ begun: 2, done: 2 })
      await group.close()
    })

    test('catches up when writes during the transfer exceed log retention', async () => {
      const { group, work } = await groupWithSlow(persistence)
      while (work.done === 0) {
        await group.write(30)
        await group.clock.advance(10_000)
      }
      await group.settled(limitMs)
      expect(work).toEqual({ begun: 1, done: 1 })
      await group.close()
    })
  },
)

test('a leader cancels a stalled install and stops retaining the log for it', async () => {
  const { group, slow, work } = await groupWithSlow('on-disk', Number.POSITIVE_INFINITY)
  const beganMs = group.clock.nowMs()
  await group.clock.until(() => group.errors.length > 0, limitMs)
  const minutes = (group.clock.nowMs() - beganMs) / 60_000
  expect(minutes).toBeGreaterThan(10)
  expect(minutes).toBeLessThan(12)
  expect(group.errors).toMatchObject([{ code: 'request-timed-out' }])
  expect(work).toEqual({ begun: 1, done: 0 })
  await group.crash(slow)
  await group.open(slow)
  await group.settled(limitMs)
  await group.close()
})
