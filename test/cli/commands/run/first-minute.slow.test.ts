import { describe, expect, test } from 'vitest'
import { prefixRange } from '../../../../src/base/encoding/bytes.js'
import { Operator } from '../../../sim/rollout/operator.js'
import type { Feature } from '../../../sim/rollout/setup.js'
import { steps } from '../../../sim/rollout/steps.js'
import { all, folder, old, play, type Tools } from './simulated-fleet.js'

const guide: Feature[] = ['ready', 'min-ready']

async function perform({ fleet }: Tools, list: string): Promise<void> {
  for (const [name, ...operands] of list.split(', ').map((step) => step.split(' ')))
    await steps[name].run({ fleet, operator: new Operator(fleet) }, ...operands)
}

function wait({ fleet }: Tools, timeoutMs: number) {
  return fleet.clock.complete(new Operator(fleet).wait(timeoutMs), 2 * timeoutMs)
}

describe('a change that fails after --min-ready', () => {
  test.each<[string, Feature[], number]>([
    ['sick', guide, 2],
    ['oom', guide, 2],
    ['sick', [...guide, 'creeping'], 4],
    ['oom', [...guide, 'creeping'], 4],
  ])('is rejected while three of four serve: %s with %j', (kind, features, starts) =>
    play(4, features, async (t) => {
      await t.set(`${kind}-9`)
      expect(await t.pass(120)).toBe(3)
      expect([t.serving(), await t.verdict()]).toEqual([all(4, old), 'crashed'])
      expect(t.starts(`${kind}-9`)).toBe(starts)
      expect((await wait(t, 10_000)).text).toContain('To undo: metastore undo')
    }),
  )

  test.each(['sick', 'oom'])('is tried twice by a fleet of one: %s', (kind) =>
    play(1, ['ready'], async (t) => {
      await t.set(`${kind}-9`)
      await t.pass(90)
      expect([t.serving(), await t.verdict()]).toEqual([[old], 'crashed'])
      expect(t.starts(`${kind}-9`)).toBe(2)
    }),
  )

  test.each(['sick', 'oom'])('is given up as the fallback of a later one: %s', (kind) =>
    play(2, ['ready', 'creeping'], async (t) => {
      await t.set(`${kind}-9`)
      await t.pass(5)
      await t.fleet.write({ b: 'crash' })
      await t.pass(200)
      expect([t.serving(), (await t.record()).worked]).toEqual([all(2, old), []])
    }),
  )
})

describe('a good change', () => {
  test.each([
    'blip 0, blip 1, sleep 5, blip 0, blip 1',
    'finish 0, finish 1',
    'scale 1, sleep 20, scale 4',
    'replace 0, replace 0, replace 0, replace 0',
    'upgrade',
    'kill last',
    'sleep 70, ail 0 35, ail 1 35, ail 2 35',
  ])('stays on its instances through %s', (list) =>
    play(4, ['ready'], async (t) => {
      await t.set('good-9')
      await t.pass(10)
      await perform(t, list)
      await t.pass(40)
      expect(t.serving()).toEqual(all(4, 'good-9'))
      expect(t.log.join('\n')).not.toMatch(/reject|unhealthy|returning/)
    }),
  )

  test('keeps its attempts open for a minute, but holds no turn', () =>
    play(4, ['ready'], async (t) => {
      await t.set('good-9')
      await t.pass(10)
      const { attempts } = (await t.record()).candidate
      const turns = await t.call('range', prefixRange(`${folder}turns/`))
      expect([attempts.length, turns.count]).toEqual([2, 0])
      await t.pass(60)
      expect((await t.call('range', prefixRange(folder))).count).toBe(1)
    }))

  test('arrives after the first instance is killed once', () =>
    play(4, guide, async (t) => {
      await t.set('good-9')
      await t.pass(15)
      t.fleet.pods.find(({ record }) => record.runs[1]?.readyMs < 100_000).signal('SIGKILL')
      await t.pass(70)
      expect([t.serving(), await t.verdict()]).toEqual([all(4, 'good-9'), undefined])
      expect(t.log.join('\n')).toContain('when this instance was killed')
    }))

  test('waits for the database, with every program left running', () =>
    play(4, guide, async (t) => {
      await t.set('good-9')
      await t.pass(15)
      const { runs } = t.fleet.ledger
      const before = runs.length
      await perform(t, 'database 200, sleep 200')
      expect(runs).toHaveLength(before)
      await t.pass(40)
      expect([t.serving(), await t.verdict()]).toEqual([all(4, 'good-9'), undefined])
    }))

  test('that every instance has costs one restart when the database fails', () =>
    play(4, ['ready'], async (t) => {
      await t.set('good-9')
      await t.pass(10)
      await perform(t, 'database 200, sleep 200')
      expect(t.serving().sort()).toEqual([old, ...all(3, 'good-9')])
      await t.pass(15)
      expect([t.serving(), await t.verdict()]).toEqual([all(4, 'good-9'), undefined])
    }))

  test('is not current during a lapse, even if its value is written again', () =>
    play(4, ['ready'], async (t) => {
      await t.set('good-9')
      await t.pass(10)
      await perform(t, 'database 100, sleep 20')
      await t.set('good-9')
      await t.pass(2)
      expect((await wait(t, 5000)).text).not.toMatch(/ current /)
    }))

  test('leaves a new instance running during a known outage', () =>
    play(4, guide, async (t) => {
      await t.set('good-9')
      await t.pass(15)
      await perform(t, 'database 100, scale 5, sleep 100')
      expect(t.fleet.pods[4].record.runs).toHaveLength(1)
    }))

  test('that cures an outage gets its turns during it', () =>
    play(4, guide, async (t) => {
      await t.set('good-9')
      await t.pass(15)
      await perform(t, 'database 100, sleep 20')
      await t.set('good-10')
      await t.pass(20)
      expect(t.starts('good-10')).toBe(1)
    }))
})
