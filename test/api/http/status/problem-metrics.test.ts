import { expect, test, vi } from 'vitest'
import { problemSampler } from '../../../../src/api/http/status/problem-metrics.js'
import { pause } from '../../../../src/base/time/clock.js'
import { problem } from '../../../../src/domain/problems/kinds.js'
import { MemberStatus } from '../../../../src/wire/index.js'
import { FakeClock } from '../../../support/fake-clock.js'

test('scrapes share a survey while it runs, and for a second afterwards', async () => {
  const clock = new FakeClock()
  const survey = vi.fn(async () => {
    await pause(clock, 2000, undefined)
    return { members: [], problems: { findings: [problem('member-unreachable', 'b')] } }
  })
  const sample = problemSampler({ own: () => MemberStatus.create({}), survey } as never, clock)
  const scrapes = []
  for (const stepMs of [1500, 500, 999, 1]) {
    scrapes.push(sample())
    await clock.advance(stepMs)
  }
  expect(survey).toHaveBeenCalledTimes(1)
  scrapes.push(sample())
  await clock.advance(2000)
  expect(survey).toHaveBeenCalledTimes(2)
  for (const samples of await Promise.all(scrapes)) {
    expect(samples.filter(({ value }) => value)).toMatchObject([
      { labels: { problem: 'member-unreachable' } },
    ])
  }
})
