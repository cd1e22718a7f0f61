import { describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { AutoCompactor, scheduleOf } from '../../../src/store/maintenance/compaction.js'
import { RevisionGaps } from '../../../src/store/mvcc/rows/revision-gaps.js'
import { FakeClock } from '../../support/fake-clock.js'
import { backgroundErrorLogger } from '../../support/listening-logger.js'

const checkMs = 300_000
const unknownTimes = { wallMs: () => 0, timeOf: () => undefined, revisionAt: () => undefined }

function compactorThat(compact: (revision: number) => Promise<void>) {
  const clock = new FakeClock()
  const failures: unknown[] = []
  const at = { revision: 100, compacted: 0 }
  const compactor = new AutoCompactor({
    clock,
    schedule: scheduleOf(
      { mode: 'revision', revisions: 10 },
      unknownTimes,
      () => new RevisionGaps(),
    ),
    revision: () => at.revision,
    compactedRevision: () => at.compacted,
    compact,
    logger: backgroundErrorLogger((_what, error) => failures.push(error)),
  })
  return { clock, compactor, failures, at }
}

test('only the leader compacts', async () => {
  const asked: number[] = []
  const { clock, compactor } = compactorThat(async (revision) => void asked.push(revision))
  await clock.advance(3 * checkMs)
  expect(asked).toEqual([])
  compactor.promote()
  await clock.advance(checkMs)
  expect(asked).toEqual([90])
  compactor.demote()
  await clock.advance(3 * checkMs)
  expect(asked).toEqual([90])
  compactor.close()
})

test('a newly elected leader still retains a full period', async () => {
  const clock = new FakeClock()
  const asked: number[] = []
  const at = { revision: 1 }
  const compactor = new AutoCompactor({
    clock,
    schedule: scheduleOf({ mode: 'periodic', periodMs: 1000 }, unknownTimes),
    revision: () => at.revision,
    compactedRevision: () => 0,
    compact: async (revision) => void asked.push(revision),
    logger: backgroundErrorLogger(() => {}),
  })
  for (; at.revision <= 30; at.revision++) await clock.advance(100)
  compactor.promote()
  await clock.advance(100)
  // Samples were taken at 0, 100, ... 3100 ms. This is the revision sampled at 2100 ms.
  expect(asked).toEqual([21])
  compactor.close()
})

test('a failed compaction is reported and retried, but an obsolete one is not', async () => {
  const answers = [new MetastoreError('too-many-requests'), new MetastoreError('compacted')]
  let asked = 0
  const { clock, compactor, failures } = compactorThat(async () => {
    asked++
    const answer = answers.shift()
    if (answer !== undefined) throw answer
  })
  compactor.promote()
  await clock.advance(checkMs)
  expect([asked, failures.length]).toEqual([1, 1])
  await clock.advance(checkMs)
  expect([asked, failures.length]).toEqual([2, 1])
  compactor.close()
})

test('runs one compaction at a time and skips compacted revisions', async () => {
  let finish = () => {}
  let asked = 0
  const { clock, compactor, at } = compactorThat(() => {
    asked++
    return new Promise((resolve) => {
      finish = resolve
    })
  })
  compactor.promote()
  await clock.advance(3 * checkMs)
  expect(asked).toBe(1)
  finish()
  at.compacted = 90
  await clock.advance(3 * checkMs)
  expect(asked).toBe(1)
  at.revision = 101
  await clock.advance(checkMs)
  expect(asked).toBe(2)
  compactor.close()
  finish()
  await clock.advance(3 * checkMs)
  expect([asked, clock.timerCount]).toEqual([2, 0])
})

describe('a retention of 24 hours, on a member that has just started', () => {
  const hourMs = 3_600_000
  const startMs = Date.UTC(2026, 0, 1)

  /** Revision N was written at hour N, and the member starts at hour 100 with `applied` of them. */
  function restarted({ applied = 100, firstKnown = 1, wallErrorMs = 0 }) {
    const clock = new FakeClock()
    const times = Array.from({ length: 101 }, (_, revision) => startMs + revision * hourMs)
    const at = { revision: applied, compacted: 0, wallErrorMs }
    const wallMs = () => startMs + 100 * hourMs + clock.nowMs() + at.wallErrorMs
    const known = (revision: number) => (revision >= firstKnown ? revision : undefined)
    const compactor = new AutoCompactor({
      clock,
      schedule: scheduleOf(
        { mode: 'periodic', periodMs: 24 * hourMs },
        {
          wallMs,
          timeOf: (revision) => known(revision) && times[revision],
          revisionAt: (timeMs) => known(times.findLastIndex((each) => each <= timeMs)),
        },
      ),
      revision: () => at.revision,
      compactedRevision: () => at.compacted,
      compact: async (revision) => {
        at.compacted = revision
      },
      logger: backgroundErrorLogger((_what, error) => expect.unreachable(String(error))),
    })
    const write = () => {
      at.revision = times.push(Math.max(wallMs(), ...times)) - 1
    }
    /** Returns the compacted revision after that many more hours, and one check. */
    const after = async (hours: number) => {
      await clock.advance(hours * hourMs + hourMs / 10)
      return at.compacted
    }
    return { compactor, at, write, after }
  }

  test('applies at the first check, and hourly from then on', async () => {
    const { compactor, after } = restarted({})
    compactor.promote()
    expect([await after(0), await after(1), await after(30)]).toEqual([76, 77, 100])
  })

  test('applies on a new leader that had to catch up', async () => {
    const { compactor, at, after } = restarted({ applied: 40 })
    at.revision = 100
    expect(await after(0)).toBe(0)
    compactor.promote()
    expect(await after(0)).toBe(76)
  })

  test.each([
    ['at startup', 1000 * hourMs, 1000 * hourMs],
    ['by less than the period', 5 * hourMs, 5 * hourMs],
    ['after a jump', 0, 1000 * hourMs],
  ])('is not shortened by a clock that is ahead %s', async (_when, wallErrorMs, laterErrorMs) => {
    const { compactor, at, write, after } = restarted({ wallErrorMs })
    compactor.promote()
    at.wallErrorMs = laterErrorMs
    write()
    expect([await after(0), await after(22)]).toEqual([76, 98])
  })

  test('is not shortened by a revision from the future', async () => {
    const { compactor, at, write, after } = restarted({ wallErrorMs: 1000 * hourMs })
    write()
    at.wallErrorMs = 0
    compactor.promote()
    expect(await after(0)).toBe(76)
  })

  test('is not shortened on a leader elected after a jump ahead', async () => {
    const { compactor, at, write, after } = restarted({})
    at.wallErrorMs = 5 * hourMs
    write()
    compactor.promote()
    expect(await after(0)).toBe(76)
  })

  test('keeps everything if the clock has been far ahead since before the restart', async () => {
    const { compactor, write, after } = restarted({ wallErrorMs: 1000 * hourMs })
    write()
    compactor.promote()
    expect(await after(0)).toBe(0)
  })

  test.each([
    ['the clock is behind', { wallErrorMs: -1000 * hourMs }],
    ['no time is known', { firstKnown: 200 }],
  ])('falls back to sampling if %s', async (_what, options) => {
    const { compactor, after } = restarted(options)
    compactor.promote()
    expect([await after(23), await after(1)]).toEqual([0, 100])
  })

  test('keeps unknown revisions until a later one has expired', async () => {
    const { compactor, after } = restarted({ firstKnown: 90 })
    compactor.promote()
    expect([await after(13), await after(1)]).toEqual([0, 90])
  })
})
