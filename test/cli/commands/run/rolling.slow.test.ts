// What a fleet of `run` does in single situations. The explorer in test/sim/rollout mixes them.

import { describe, expect, test } from 'vitest'
import { rangeOf } from '../../../../src/base/encoding/bytes.js'
import { parseReport } from '../../../../src/settings/fleet/instance-report.js'
import { encodeRecord } from '../../../../src/settings/fleet/rollout-record.js'
import { summarizeRollout } from '../../../../src/settings/fleet/rollout-summary.js'
import type { Feature } from '../../../sim/rollout/setup.js'
import { prefixes, reportPrefix } from '../../../sim/rollout/values.js'
import { all, folder, old, play, type Tools } from './simulated-fleet.js'

/** Also shortens the bake time to 8 s. */
const brief: Feature[] = ['ready', 'brief']

describe('a bad change', () => {
  test.each<[string, Feature[], number, string]>([
    ['crash', ['ready'], 1, 'failed'],
    ['hang', ['ready'], 1, 'failed'],
    ['hang', ['ready', 'eager', 'slow'], 2, 'lost'],
    ['hang', ['ready', 'eager', 'slow', 'brutal', 'uncached'], 2, 'lost'],
    ['soon', ['ready', 'min-ready'], 1, 'failed'],
    ['late', [], 1, 'failed'],
    ['sick', ['ready', 'creeping'], 1, 'failed'],
    ['oom', ['ready', 'creeping'], 2, 'lost'],
  ])('%s with %j stops at the first instances', (kind, features, tries, cause) =>
    play(4, features, async (t) => {
      await t.set(`${kind}-9`)
      expect(await t.pass(130)).toBe(3)
      expect([t.serving(), t.starts(`${kind}-9`)]).toEqual([all(4, old), tries])
      expect(await t.stage()).toBe(cause)
      expect(await t.text('record')).not.toMatch(/good-|[a-z]-9"/)
    }),
  )

  test('is tried twice by a fleet of one', () =>
    play(1, ['ready', 'eager'], async (t) => {
      await t.set('hang-9')
      await t.pass(60)
      expect([t.serving(), t.starts('hang-9')]).toEqual([[old], 2])
    }))

  test('is tried by one of many instances that start beside a serving one', () =>
    play(1, ['ready'], async (t) => {
      await t.set('crash-9')
      await t.perform('scale 8, sleep 10')
      expect([t.serving(), t.starts('crash-9')]).toEqual([all(8, old), 1])
    }))

  test('is taken back during an outage, and halted afterward', () =>
    play(1, ['ready'], async (t) => {
      await t.set('late-9')
      await t.perform('sleep 10, outage 60, sleep 50')
      expect(t.serving()).toEqual([old])
      await t.pass(50)
      expect([t.serving(), t.starts('late-9'), await t.stage()]).toEqual([[old], 1, 'failed'])
    }))

  test('is not in the cache', () =>
    play(1, ['ready'], async (t) => {
      await t.set('late-9')
      await t.perform('sleep 10, outage 60, kill 0, sleep 10')
      expect(t.serving()).toEqual([old])
    }))

  test('stays halted while a leased key is rewritten', () =>
    play(2, [...brief, 'uncached'], async (t) => {
      const { id } = await t.call('leaseGrant', { ttl: 3600 })
      const beat = async () => {
        await t.put(`${prefixes[0]}leader`, 'me', id)
        await t.pass(15)
      }
      await beat()
      await t.set('crash-9')
      await beat()
      await beat()
      t.fleet.add()
      await beat()
      expect([t.serving(), t.starts('crash-9')]).toEqual([all(3, old), 1])
    }))

  test('restarts nothing further when it is undone in a database outage', () =>
    play(4, ['ready'], async (t) => {
      await t.set('crash-9')
      await t.perform('sleep 10, database 60')
      const { length } = t.fleet.ledger.runs
      await t.set(old)
      await t.pass(80)
      expect([t.fleet.ledger.runs.length, await t.stage()]).toEqual([length, undefined])
    }))
})

describe('a new instance without a cache', () => {
  test.each([
    ['fails', (t: Tools) => t.set('crash-9')],
    ['is invalid', (t: Tools) => t.set('\0')],
    ['follows a compaction', (t: Tools) => t.perform('compact').then(() => t.set('crash-9'))],
  ])('starts with the stable values if the change %s', (_, change) =>
    play(2, ['ready'], async (t) => {
      await change(t)
      await t.pass(5)
      const { record } = t.fleet.add()
      await t.pass(5)
      expect([t.serving(), record.runs.length]).toEqual([all(3, old), 1])
    }),
  )

  test.each(['crash-9', 'crash-9, set b good'])(
    'does not start with %s if the stable values are compacted',
    (change) =>
      play(2, ['ready', 'uncached'], async (t) => {
        const [value, later = 'sleep 0'] = change.split(', ')
        await t.set(value)
        await t.perform(`sleep 20, ${later}, sleep 20, compact`)
        const starts = t.starts(value)
        t.fleet.add()
        await t.pass(30)
        expect([t.serving(), t.starts(value)]).toEqual([[old, old, 'down'], starts])
        expect(t.log.join('\n')).toMatch(/are compacted and not cached, .* is halted; .* --retry/)
      }),
  )

  test('waits for its turn in a trial if they are compacted', () =>
    play(2, ['ready', 'uncached'], async (t) => {
      await t.set('good-9')
      await t.perform('sleep 5, compact')
      t.fleet.add()
      await t.pass(30)
      expect(t.starts('good-9')).toBe(1)
      expect(t.log.filter((line) => line.includes('waiting to start'))).toHaveLength(1)
      await t.pass(120)
      expect(t.serving()).toEqual(all(3, 'good-9'))
    }))

  test.each([
    [old, 2, (t: Tools) => t.set(old)],
    [old, 0, (t: Tools) => t.set(old)],
    ['good-9', 2, (t: Tools) => t.perform('retry')],
    ['good-9', 0, (t: Tools) => t.perform('retry')],
  ])('starts with %s beside %i others after the remedy for a halt', (value, others, remedy) =>
    play(2, [...brief, 'uncached'], async (t) => {
      await t.set('good-9')
      await t.perform(`sleep 3, crash last, sleep 30, scale ${others}, sleep 30, compact`)
      t.fleet.add()
      await t.pass(10)
      expect(t.serving()).toEqual([...all(others, old), 'down'])
      await remedy(t)
      await t.pass(90)
      expect([t.serving(), await t.stage()]).toEqual([all(others + 1, value), undefined])
    }),
  )
})

describe('a good change', () => {
  test.each([
    'blip last, sleep 5, blip last',
    'term last, sleep 5, term last',
    'scale 1, sleep 20, scale 4',
    'replace 0, replace 0, replace 0, replace 0',
    'upgrade',
    'kill last',
    'kill 0',
    'outage 30',
  ])('arrives despite %s', (list) =>
    play(4, ['ready'], async (t) => {
      await t.set('good-9')
      await t.perform(`sleep 10, ${list}, sleep 160`)
      expect([t.serving(), await t.stage()]).toEqual([all(4, 'good-9'), undefined])
      expect(t.log.join('\n')).not.toMatch(/has failed|unhealthy|returning/)
    }),
  )

  test('waits for the database, at the cost of one restart', () =>
    play(4, ['ready'], async (t) => {
      await t.set('good-9')
      await t.pass(15)
      const { length } = t.fleet.ledger.runs
      await t.perform('database 200, sleep 199')
      expect([t.fleet.ledger.runs.length, await t.stage()]).toEqual([length + 1, 'paused'])
      await t.pass(150)
      expect([t.serving(), await t.stage()]).toEqual([all(4, 'good-9'), undefined])
    }))

  test.each(['retry', 'promote'])('that has halted stays so until a %s', (command) =>
    play(4, brief, async (t) => {
      await t.set('good-9')
      await t.perform('sleep 3, crash last, sleep 100')
      expect([t.serving(), await t.stage()]).toEqual([all(4, old), 'failed'])
      await t.perform(command)
      expect(await t.pass(30)).toBe(3)
      expect([t.serving(), await t.stage()]).toEqual([all(4, 'good-9'), undefined])
    }),
  )

  test('outlasts a scale-down, which narrows the waves', () =>
    play(12, [...brief, 'slow'], async (t) => {
      await t.set('good-9')
      await t.pass(15)
      const waiting = t.fleet.pods.filter(({ program }) => program.run.values.a === old)
      for (const pod of waiting.slice(0, 8)) t.fleet.remove(pod)
      expect([await t.pass(60), t.serving()]).toEqual([3, all(4, 'good-9')])
    }))

  test('halts if a scale-down stops two programs that are starting with it', () =>
    play(12, [...brief, 'slow'], async (t) => {
      await t.set('good-9')
      await t.pass(25)
      for (const pod of t.fleet.pods.filter(({ isServing }) => !isServing)) t.fleet.remove(pod)
      await t.pass(20)
      expect(await t.stage()).toBe('lost')
    }))

  test('is what one instance of a stopped fleet starts with', () =>
    play(3, brief, async (t) => {
      for (const pod of t.fleet.pods) pod.signal('SIGTERM')
      await t.set('good-9')
      await t.pass(7)
      expect(t.serving().sort()).toEqual([old, old, 'good-9'])
    }))

  test('is not blamed for an exit once it is stable', () =>
    play(1, brief, async (t) => {
      await t.set('good-9')
      await t.perform('sleep 15, crash 0, sleep 5')
      expect([t.serving(), await t.stage()]).toEqual([['good-9'], undefined])
    }))
})

describe('an exit with 0', () => {
  test('of a job proves the change', () =>
    play(1, ['ready', 'job'], async (t) => {
      await t.set('good-9')
      await t.perform('sleep 7, finish 0, sleep 5')
      expect(t.log.join()).toContain('pod-0 exits with 0')
      expect([t.serving(), t.starts(old), await t.stage()]).toEqual([['good-9'], 1, undefined])
    }))

  test.each([5, 30])('of a service after %i s halts the change', (seconds) =>
    play(2, ['ready', 'min-ready'], async (t) => {
      await t.set('good-9')
      await t.pass(seconds)
      t.fleet.pod('last').program.end('exited', 0)
      await t.pass(20 + seconds)
      expect([t.serving(), await t.stage()]).toEqual([all(2, old), 'failed'])
      expect(await t.text('record')).toContain('--job')
    }),
  )

  test('proves nothing if it follows a stop request', () =>
    play(1, ['ready', 'job'], async (t) => {
      const [pod] = t.fleet.pods
      await t.set('good-9')
      await t.pass(5)
      pod.signal('SIGTERM')
      pod.program.end('finished', 0)
      await t.pass(5)
      expect(await t.stage()).toBe('baking')
    }))
})

describe('the last bake', () => {
  async function reach(t: Tools) {
    await t.set('good-9')
    for (let step = 0; step < 100 && !(await t.record()).trial?.lastBake; step++) await t.pass(1)
    expect(t.serving()).toEqual(all(4, 'good-9'))
  }

  test('shows the time that is left', () =>
    play(4, ['ready'], async (t) => {
      await reach(t)
      await t.pass(22)
      const { kvs } = await t.call('range', rangeOf(reportPrefix))
      const members = kvs.map(({ value }) => parseReport(`${value}`)).filter(({ report }) => report)
      const fleet = { key: `${folder}record`, record: await t.record(), standing: 'trial', members }
      expect(summarizeRollout(fleet).text).toContain('spreading, at most 40 s left')
      await t.pass(40)
      expect(await t.stage()).toBeUndefined()
    }))

  test.each([
    ['crash 0', 'failed'],
    ['sleep 55, kill 0, sleep 4, kill 1', 'lost'],
  ])('halts after %s', (list, cause) =>
    play(4, ['ready'], async (t) => {
      await reach(t)
      await t.perform(`sleep 1, ${list}, sleep 75`)
      expect(await t.stage()).toBe(cause)
    }),
  )

  test.each(['replace 0', 'replace last'])('takes the bake time despite a steady "%s"', (step) =>
    play(4, ['ready'], async (t) => {
      await reach(t)
      await t.perform(`sleep 5, ${step}, sleep 20, ${step}, sleep 20, ${step}, sleep 10`)
      expect(await t.stage()).toBe('spreading')
      await t.perform(`${step}, sleep 20`)
      expect(await t.stage()).toBeUndefined()
    }),
  )
})

describe('a change during a healthy trial', () => {
  test('follows it, even if the history is compacted and instances join', () =>
    play(2, brief, async (t) => {
      for (let count = 10; count < 22; count++) {
        await t.set(`good-${count}`)
        await t.perform(`sleep 1, compact, ${count % 4 === 1 ? 'replace last, ' : ''}sleep 2`)
      }
      expect(t.serving()[0]).not.toBe(old)
      await t.pass(60)
      expect([t.serving(), await t.stage()]).toEqual([all(2, 'good-21'), undefined])
    }))

  test('replaces it if it undoes one of its keys', () =>
    play(2, ['ready'], async (t) => {
      await t.set('late-9')
      await t.perform('sleep 3, set b good, sleep 3')
      expect(t.serving().sort()).toEqual([old, 'late-9'])
      await t.set(old)
      await t.pass(4)
      expect([t.serving(), await t.stage()]).toEqual([all(2, old), 'baking'])
    }))

  test('gets one trial if that fails, although it still has the bad value', () =>
    play(4, ['ready'], async (t) => {
      await t.set('late-9')
      await t.perform('sleep 3, set b good, sleep 3, set b good, sleep 150')
      expect([t.serving(), t.starts('late-9'), await t.stage()]).toEqual([all(4, old), 2, 'failed'])
    }))
})

test('an instance that fails with the stable values does not wait for the bake time', () =>
  play(4, ['ready'], async (t) => {
    await t.set('good-9')
    await t.pass(5)
    const [healthy, ...failing] = t.fleet.pods.filter(({ program }) => program.run.values.a === old)
    for (const { program } of failing) program.ail(100_000)
    await t.pass(15)
    expect(t.serving()).toEqual(t.fleet.pods.map((pod) => (pod === healthy ? old : 'good-9')))
    expect(await t.stage()).toBe('baking')
  }))

describe('an unusable record', () => {
  const foreign = (revision: number) => {
    const state = { revision, marks: prefixes.map(() => ({ keys: 7, modRevision: 1 })) }
    return encodeRecord({ prefixes, stable: { id: revision, state }, invited: [], wave: [] })
  }

  test.each([
    ['damaged', '{"format":2,"stable":7}'],
    ['damaged in format 1', '{"format":1,"worked":7}'],
    ['from a cluster that is ahead', foreign(1e6)],
    ['from a cluster that is behind', foreign(1)],
  ])('that is %s neither holds back a good change, nor lets a bad one pass', (_, text) =>
    play(2, brief, async (t) => {
      await t.put(`${folder}record`, text)
      await t.set('good-8')
      // The running values may need a trial of their own first.
      await t.pass(40)
      await t.set('crash-9')
      await t.pass(8)
      expect([t.serving(), t.starts('crash-9')]).toEqual([all(2, 'good-8'), 1])
    }),
  )

  test('that is newer is left alone, and the programs keep their values', () =>
    play(2, brief, async (t) => {
      await t.put(`${folder}record`, '{"format":3}')
      await t.set('crash-9')
      await t.perform('sleep 10, term 0, sleep 10')
      expect([t.serving(), await t.text('record')]).toEqual([all(2, old), '{"format":3}'])
      expect(t.log.join()).toContain('needs a release of metastore newer than')
    }))

  test('from another history is no source of values', () =>
    play(1, ['ready'], async (t) => {
      await t.set('crash-9')
      await t.pass(5)
      const record = await t.record()
      record.stable.state.marks[0].keys++
      await t.put(`${folder}record`, encodeRecord(record))
      const pod = t.fleet.add()
      await t.pass(1)
      expect(pod.record.runs).toEqual([])
    }))
})
