import { describe, expect, test } from 'vitest'
import { anonymous } from '../../src/base/caller.js'
import { silentLogger } from '../../src/base/logging/logger.js'
import { systemClock } from '../../src/base/time/clock.js'
import { ClusterTime } from '../../src/store/cluster-time.js'
import { MemoryEngine } from '../../src/store/engine/index.js'
import { restoreContents } from '../../src/store/mvcc/contents.js'
import { KeyValueState } from '../../src/store/mvcc/index.js'
import { Stamps } from '../../src/store/stamps.js'
import { Command, PutRequest } from '../../src/wire/index.js'
import { bytes } from '../support/requests.js'

const epochMs = Date.UTC(2026, 0)
const minuteMs = 60_000
const yearMs = 365 * 86_400_000

/** A single member that knows the true time of each of its writes. */
class Member {
  engine = new MemoryEngine()
  state: KeyValueState
  stamps: Stamps
  trueMs = epochMs
  errorMs = 0
  isUpgraded = true
  readonly written: number[] = []

  async restart() {
    this.state = await KeyValueState.open(this.engine)
    const time = new ClusterTime({
      logger: silentLogger,
      clock: { ...systemClock, nowMs: () => this.trueMs - epochMs },
      wallClocks: { ownMs: () => this.trueMs + this.errorMs },
      memberId: 1n,
      voters: () => [1n],
    })
    const versions = { isRequired: () => false, canRequire: () => true } as never
    this.stamps = new Stamps({
      time,
      versions,
      state: { keyValues: this.state },
      logger: silentLogger,
    })
  }

  async restore() {
    const target = new MemoryEngine()
    const contents = this.state.capture(async () => {})
    await restoreContents(target, contents, { index: 1, term: 1 })
    contents.close()
    this.engine = target
    await this.restart()
  }

  /** Writes every two seconds. */
  async write(count: number) {
    for (let left = count; left > 0; left--) {
      const command = Command.create({ put: PutRequest.create({ key: bytes('a') }) })
      this.stamps.add(command, anonymous)
      if (!this.isUpgraded && command.stamp) {
        // What 0.3.0 has left in its log.
        command.stamp.glitch = undefined
        command.header = undefined
      }
      await this.state.apply(this.state.appliedIndex + 1, 1, command)
      this.state.commit()
      this.written.push(this.trueMs)
      this.trueMs += 2000
    }
  }

  /** For the second after each write: `.` if it resolves correctly, `?` if rejected, `X` if wrong. */
  outcomes() {
    const times = this.stamps.resolver()
    const outcome = (atMs: number, at: number) => {
      const found = times.revisionAt(atMs + 1000)
      if (typeof found !== 'number' || times.isFuture(atMs + 1000)) return '?'
      return found === at + 2 ? '.' : 'X'
    }
    return this.written.map(outcome).join('')
  }
}

async function afterGlitch(errorMs: number, writes: number, restarts: boolean, isUpgraded = true) {
  const member = Object.assign(new Member(), { isUpgraded })
  await member.restart()
  for (const [error, count] of [
    [0, 5],
    [errorMs, writes],
    [0, 50],
  ]) {
    member.errorMs = error
    if (restarts) await member.restart()
    await member.write(count)
  }
  return member
}

describe.each([minuteMs, yearMs, -minuteMs, -yearMs])('a clock that is off by %i ms', (errorMs) => {
  test.each([1, 10, 100])('for %i writes makes only that period uncertain', async (writes) => {
    const member = await afterGlitch(errorMs, writes, false)
    const expected = `....${'?'.repeat(writes + 1)}${'.'.repeat(50)}`
    expect(member.outcomes()).toBe(expected)
    expect(member.state.lastTimeMs).toBe(member.written.at(-1))
    await member.restart()
    expect(member.outcomes()).toBe(expected)
    await member.restore()
    expect(member.outcomes()).toBe(expected)
    expect(member.state.requiredVersion).toBe('0.4.0')
  })

  test('twice leaves the time in between resolvable', async () => {
    const member = await afterGlitch(errorMs, 1, false)
    member.errorMs = errorMs
    await member.write(1)
    member.errorMs = 0
    await member.write(3)
    expect(member.outcomes()).toMatch(/^\.{4}\?\?\.{49}\?\?\.{3}$/)
  })

  test.each([1, 10])(
    'between restarts, for %i writes, resolves no time wrongly',
    async (writes) => {
      const member = await afterGlitch(errorMs, writes, true)
      const isLong = Math.abs(errorMs) === yearMs
      expect(member.outcomes()).toMatch(isLong ? /^\.{4}\?+\.{50}$/ : /^\.*\?+\.{20,}$/)
    },
  )
})

test('times that an earlier release froze are rejected, and the next write ends the freeze', async () => {
  const member = await afterGlitch(yearMs, 1, false, false)
  member.isUpgraded = true
  await member.restore()
  expect(member.outcomes()).toMatch(/^\.{4}\?{52}$/)
  await member.write(2)
  expect(member.outcomes()).toMatch(/^\.{4}\?{52}\.\.$/)
})

test.each([minuteMs, yearMs, -minuteMs, -yearMs])(
  'no time resolves wrongly just after the clock is set by %i ms',
  async (errorMs) => {
    const member = await afterGlitch(0, 0, false)
    expect(member.state.requiredVersion).toBe('0.3.0')
    member.errorMs = errorMs
    await member.write(3)
    expect(member.outcomes()).not.toContain('X')
  },
)
