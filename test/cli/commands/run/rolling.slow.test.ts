import { describe, expect, test } from 'vitest'
import { encodeRecord } from '../../../../src/client/rollout/state/rollout-record.js'
import type { Feature } from '../../../sim/rollout/setup.js'
import { prefixes } from '../../../sim/rollout/values.js'
import { all, folder, old, play, type Tools } from './simulated-fleet.js'

describe('a bad change', () => {
  test.each<[string, Feature[], number, string]>([
    ['crash', ['ready'], 1, 'failed'],
    ['hang', ['ready'], 1, 'failed'],
    ['hang', ['ready', 'eager', 'slow'], 2, 'unfinished'],
    ['hang', ['ready', 'eager', 'slow', 'brutal', 'uncached'], 2, 'unfinished'],
    ['soon', ['ready', 'min-ready'], 1, 'failed'],
  ])('%s with %j stops at the first instances', (kind, features, tries, verdict) =>
    play(4, features, async (t) => {
      await t.set(`${kind}-9`)
      expect(await t.pass(110)).toBe(3)
      expect([t.serving(), t.starts(`${kind}-9`)]).toEqual([all(4, old), tries])
      expect(await t.verdict()).toBe(verdict)
      expect(await t.text('record')).not.toMatch(/good-|-9/)
    }),
  )

  test('is tried twice by a fleet of one', () =>
    play(1, ['ready', 'eager'], async (t) => {
      await t.set('hang-9')
      await t.pass(60)
      expect([t.serving(), t.starts('hang-9')]).toEqual([[old], 2])
    }))

  test('is not tried out of turn by a new instance whose program is killed', () =>
    play(2, ['ready'], async (t) => {
      await t.set('hang-9')
      await t.pass(3)
      const added = t.fleet.add()
      await t.pass(5)
      added.program.end('killed', 137)
      await t.pass(60)
      expect([t.serving(), t.starts('hang-9')]).toEqual([all(3, old), 1])
    }))

  test('is taken back if it exits late as the last fallback of an instance', () =>
    play(1, ['ready'], async (t) => {
      await t.set('late-9')
      await t.pass(3)
      await t.fleet.compact()
      t.fleet.remove(t.fleet.pods[0])
      t.fleet.add()
      await t.pass(3)
      await t.set('crash-10')
      await t.pass(40)
      expect((await t.record()).worked).toHaveLength(1)
      await t.pass(10)
      expect((await t.record()).worked).toEqual([])
    }))

  test('is tried by one of many instances that start beside a serving one', () =>
    play(1, ['ready'], async (t) => {
      await t.set('crash-9')
      for (let count = 1; count < 8; count++) t.fleet.add()
      await t.pass(10)
      expect([t.serving(), t.starts('crash-9')]).toEqual([all(8, old), 1])
    }))

  test('that exits late takes a good change on top of it along', () =>
    play(2, ['ready'], async (t) => {
      await t.set('late-9')
      await t.pass(10)
      await t.fleet.write({ x: 'good' })
      await t.pass(130)
      expect([t.serving(), await t.verdict()]).toEqual([all(2, old), 'crashed'])
    }))

  test('that exits late is no fallback once it has failed on another instance', () =>
    play(2, ['ready', 'slow'], async (t) => {
      await t.set('late-9')
      await t.pass(30)
      await t.fleet.write({ x: 'hang' })
      await t.pass(50)
      expect([t.serving(), t.starts('late-9')]).toEqual([all(2, old), 3])
    }))

  test('is taken back during an outage, also by a start from the cache', () =>
    play(1, ['ready'], async (t) => {
      await t.set('late-9')
      await t.pass(10)
      t.fleet.server.goDown(100_000)
      t.fleet.pods[0].signal('SIGKILL')
      await t.pass(10)
      expect(t.serving()).toEqual(['late-9'])
      await t.pass(50)
      expect(t.serving()).toEqual([old])
      t.fleet.pods[0].signal('SIGKILL')
      await t.pass(10)
      expect(t.serving()).toEqual([old])
    }))

  test('is rejected after an outage in which it has crashed a start from the cache', () =>
    play(1, ['ready'], async (t) => {
      await t.set('late-9')
      await t.pass(10)
      t.fleet.server.goDown(70_000)
      t.fleet.pods[0].signal('SIGKILL')
      await t.pass(90)
      expect([t.serving(), t.starts('late-9'), await t.verdict()]).toEqual([[old], 2, 'crashed'])
    }))

  test('stays rejected while a leased key is rewritten', () =>
    play(2, ['ready', 'uncached'], async (t) => {
      const { id } = await t.call('leaseGrant', { ttl: 3600 })
      const beat = async () => {
        await t.put(`${prefixes[0]}leader`, 'me', id)
        await t.pass(6)
      }
      await beat()
      await t.set('crash-9')
      await beat()
      await beat()
      t.fleet.add()
      await beat()
      expect([t.serving(), t.starts('crash-9')]).toEqual([all(3, old), 1])
    }))
})

describe('a new instance without a cache', () => {
  test.each([
    ['fails', (t: Tools) => t.set('crash-9')],
    ['is invalid', (t: Tools) => t.set('\0')],
    ['follows a compaction', (t: Tools) => t.fleet.compact().then(() => t.set('crash-9'))],
  ])('starts with the last good values if the change %s', (_, change) =>
    play(2, ['ready'], async (t) => {
      await change(t)
      await t.pass(5)
      const { record } = t.fleet.add()
      await t.pass(5)
      expect([t.serving(), record.runs.length]).toEqual([all(3, old), 1])
    }),
  )

  test('and without history spares its sibling the change that it fails with', () =>
    play(1, ['ready'], async (t) => {
      t.fleet.pods[0].cut(5000)
      await t.set('crash-9')
      await t.fleet.compact()
      t.fleet.add()
      await t.pass(15)
      expect(t.fleet.pods[0].record.runs).toHaveLength(1)
    }))

  test('says that they are compacted, and tries the stored values', () =>
    play(2, ['ready'], async (t) => {
      await t.set('crash-9')
      await t.pass(5)
      await t.fleet.compact()
      const { record } = t.fleet.add()
      await t.pass(1)
      expect(record.runs[0].values.a).toBe('crash-9')
      expect(t.log.join('\n')).toMatch(/the last good revision, \d+, has been compacted/)
    }))
})

describe('a good change', () => {
  const killFirst = async (t: Tools) => {
    await t.set('good-9')
    await t.pass(1)
    t.fleet.pod('last').program.end('killed', 137)
    await t.pass(10)
    expect(t.serving()).toEqual(all(4, old))
  }

  test('arrives after a retry, which also removes the verdict key', () =>
    play(4, ['ready'], async (t) => {
      await killFirst(t)
      const veto = { format: 1, change: await t.changeId(), width: 0 }
      expect(await t.text('verdict')).toBe(JSON.stringify(veto))
      await t.retry()
      expect(await t.pass(10)).toBe(3)
      expect([t.serving(), await t.text('verdict')]).toEqual([all(4, 'good-9'), undefined])
    }))

  test('arrives once it works for an instance that has no other values', () =>
    play(4, ['ready'], async (t) => {
      await killFirst(t)
      await t.fleet.compact()
      t.fleet.add()
      await t.pass(12)
      expect(t.serving()).toEqual(all(5, 'good-9'))
    }))

  test('arrives once it has run for a minute on an instance that it did not fail on', () =>
    play(3, ['ready', 'slow'], async (t) => {
      await t.set('good-9')
      await t.pass(15)
      t.fleet.pod('last').program.end('killed', 137)
      await t.pass(40)
      expect(t.serving().toSorted()).toEqual([old, old, 'good-9'])
      await t.pass(40)
      expect(t.serving()).toEqual(all(3, 'good-9'))
    }))

  test.each<[Feature[]]>([[['ready']], [['ready', 'slow', 'eager']]])(
    'arrives with the program version that needs it, with %j',
    (features) =>
      play(2, features, async (t) => {
        await t.fleet.write({ n: 'next' })
        await t.pass(15)
        expect(await t.verdict()).toBe('failed')
        for (const pod of [...t.fleet.pods]) t.fleet.remove(pod)
        t.fleet.add(3)
        await t.pass(40)
        expect([t.serving(), await t.verdict()]).toEqual([[old], undefined])
      }),
  )

  test.each(['SIGTERM', 'SIGKILL'] as const)('arrives after %s to the first instance', (signal) =>
    play(4, ['ready'], async (t) => {
      await t.set('good-9')
      await t.pass(1)
      t.fleet.pod('last').signal(signal)
      expect(await t.pass(30)).toBe(3)
      expect(t.serving()).toEqual(all(4, 'good-9'))
    }),
  )

  test('outlasts a scale-down of the instances in their turns, which narrows the turns', () =>
    play(12, ['ready', 'slow'], async (t) => {
      await t.set('good-9')
      await t.pass(15)
      const leaving = t.fleet.pods.toSorted((a, b) => +a.isServing - +b.isServing).slice(0, 8)
      for (const pod of leaving) t.fleet.remove(pod)
      expect(await t.pass(80)).toBe(3)
      expect(t.serving()).toEqual(all(4, 'good-9'))
    }))

  test('is what a stopped fleet starts with', () =>
    play(3, ['ready'], async (t) => {
      for (const pod of t.fleet.pods) pod.signal('SIGTERM')
      await t.set('good-9')
      await t.pass(5)
      expect([t.serving(), t.starts(old)]).toEqual([all(3, 'good-9'), 3])
    }))

  test('is not blamed for an exit after a minute', () =>
    play(1, ['ready'], async (t) => {
      await t.set('good-9')
      await t.pass(62)
      t.fleet.pods[0].program.end('killed', 137)
      await t.pass(5)
      expect([t.serving(), await t.verdict()]).toEqual([['good-9'], undefined])
    }))
})

describe('an exit with 0', () => {
  test.each([0, 100_000])(
    'after readiness proves the change, with an outage of %i ms',
    (outageMs) =>
      play(1, ['ready'], async (t) => {
        await t.set('good-9')
        await t.pass(7)
        if (outageMs > 0) t.fleet.server.goDown(outageMs)
        t.fleet.pods[0].program.end('finished', 0)
        await t.pass(20)
        expect(t.log.join()).toContain('pod-0 exits with 0')
        t.fleet.pods[0].program.end('killed', 137)
        await t.pass(20)
        expect([t.serving(), t.starts(old), await t.verdict()]).toEqual([['good-9'], 1, undefined])
      }),
  )

  test('within --min-ready of a turn rejects the change', () =>
    play(2, ['ready', 'min-ready'], async (t) => {
      await t.set('good-9')
      await t.pass(5)
      t.fleet.pod('last').program.end('exited', 0)
      await t.pass(20)
      expect([t.serving(), await t.verdict()]).toEqual([all(2, old), 'failed'])
    }))

  test.each([
    ['follows a stop request', 5, true],
    ['comes before a start is ready', 2, false],
  ])('proves nothing if it %s', (_, seconds, isStopped) =>
    play(1, isStopped ? ['ready'] : ['ready', 'slow'], async (t) => {
      const [pod] = t.fleet.pods
      const { good } = await t.record()
      pod.signal('SIGTERM')
      await t.set('good-9')
      await t.pass(seconds)
      if (isStopped) pod.signal('SIGTERM')
      pod.program.end('finished', 0)
      await t.pass(5)
      expect([(await t.record()).good, await t.verdict()]).toEqual([good, undefined])
    }),
  )
})

test('a crash proves nothing, even without other values to return to', () =>
  play(1, ['ready', 'young'], async (t) => {
    t.fleet.pods[0].program.end('killed', 137)
    await t.pass(5)
    expect((await t.record()).good).toBeUndefined()
  }))

describe('another instance', () => {
  test('its rejection halts the turns until a retry', () =>
    play(2, ['ready'], async (t) => {
      const { id } = await t.call('leaseGrant', { ttl: 3600 })
      await t.set('good-9')
      const veto = { format: 1, change: await t.changeId(), width: 0 }
      await t.put(`${folder}verdict`, JSON.stringify(veto), id)
      await t.pass(10)
      expect([t.starts('good-9'), await t.verdict()]).toEqual([0, 'failed'])
      await t.retry()
      await t.pass(10)
      expect(t.serving()).toEqual(all(2, 'good-9'))
    }))

  test.each(['queue', 'turns'])('its key in %s is waited for', (name) =>
    play(2, ['ready'], async (t) => {
      const { id } = await t.call('leaseGrant', { ttl: 10 })
      await t.put(`${folder}${name}/${id.toString(16)}`, '', id)
      await t.set('good-9')
      await t.pass(9)
      expect(t.starts('good-9')).toBe(0)
      await t.pass(10)
      expect(t.serving()).toEqual(all(2, 'good-9'))
    }),
  )
})

describe('an unusable record', () => {
  const foreign = (revision: number) => {
    const state = { revision, marks: prefixes.map(() => ({ keys: 7, modRevision: 1 })) }
    const verdict = { kind: 'failed', reason: 'elsewhere' } as const
    return encodeRecord({
      prefixes,
      good: state,
      worked: [],
      candidate: { state, attempts: [], verdict },
    })
  }

  test.each([
    ['damaged', '{"format":1,"worked":7}'],
    ['from a cluster that is ahead', foreign(1e6)],
    ['from a cluster that is behind', foreign(1)],
    ['newer', '{"format":2}'],
  ])('that is %s neither holds back a good change, nor lets a bad one pass', (kind, text) =>
    play(2, ['ready'], async (t) => {
      await t.put(`${folder}record`, text)
      await t.set('good-8')
      await t.pass(8)
      await t.set('crash-9')
      await t.pass(8)
      expect([t.serving(), t.starts('crash-9')]).toEqual([all(2, 'good-8'), 1])
      expect((await t.text('record')) === text).toBe(kind === 'newer')
    }),
  )

  test('from another history is no source of values', () =>
    play(1, ['ready'], async (t) => {
      await t.set('crash-9')
      await t.pass(5)
      const record = await t.record()
      record.good.marks[0].keys++
      await t.put(`${folder}record`, encodeRecord(record))
      const pod = t.fleet.add()
      await t.pass(1)
      expect(pod.record.runs[0].values.a).toBe('crash-9')
    }))
})
