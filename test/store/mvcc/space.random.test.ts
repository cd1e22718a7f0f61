import { describe, expect, test } from 'vitest'
import { AlarmType, Command, SetQuota } from '../../../src/wire/index.js'
import { cases } from '../../support/effort.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Commands } from './random-commands.js'
import { operation, StateHarness } from './state-harness.js'

const setQuota = (bytes: number, more: Partial<SetQuota> = {}) =>
  Command.create({ setQuota: SetQuota.create({ bytes, memberId: 7n, ...more }) })
const large = 2 ** 50

/** Quota cost of a key version. */
const version = (key: string, valueBytes: number) => 256 + key.length + valueBytes

describe.each(['memory', 'level'] as const)('quota usage: %s', (kind) => {
  async function withState(work: (harness: StateHarness) => Promise<void>): Promise<void> {
    const harness = await StateHarness.open(kind)
    try {
      await work(harness)
    } finally {
      await harness.close()
    }
  }

  test('includes uncompacted key versions and leases', () =>
    withState(async (harness) => {
      const used = () => harness.state.quota.usedBytes
      await harness.apply(setQuota(10_000))
      await harness.apply(operation.grant(5n))
      await harness.apply(operation.put('a', 'x'.repeat(5000), 5n))
      await harness.apply(operation.put('a', 'xx', 5n))
      await harness.apply(operation.put('bb', 'x', 0n))
      expect(used()).toBe(64 + version('a', 5000) + version('a', 2) + version('bb', 1))
      await harness.apply(operation.deleteRange('a', '\0'))
      expect(used()).toBe(64 + version('a', 5000) + version('a', 2) + version('bb', 1))
      await harness.apply(operation.compact(3))
      expect(used()).toBe(64 + version('a', 2) + version('bb', 1))
      await harness.apply(operation.compact(5))
      expect(used()).toBe(64)
      await harness.apply(operation.revoke(5n))
      expect(used()).toBe(0)
    }))

  test('matches the stored data after random writes, deletions and compactions', () =>
    withState(async (harness) => {
      const random = seededRandom(cases(1000))
      const commands = new Commands(random)
      await harness.apply(setQuota(large))
      for (let round = 0; round < cases(40); round++) {
        commands.narrow()
        for (let count = 0; count < 50; count++) {
          const command = commands.any(harness.state.revision)
          if (command.setQuota === undefined) await harness.apply(command)
        }
        await harness.sweep()
        if (round % 10 === 0) await harness.reopen()
        const { usedBytes } = harness.state.quota
        expect(usedBytes).toBe((await harness.versionBytes()) + 64 * harness.state.leases.size)
      }
    }))

  test('is reported only with a quota, and is accurate as soon as one is set', () =>
    withState(async (harness) => {
      await harness.apply(operation.put('a', '1', 0n))
      await harness.apply(operation.put('a', 'x'.repeat(5000), 0n))
      expect(harness.state.quota).toMatchObject({ bytes: 0, usedBytes: 0 })
      const usedBytes = version('a', 1) + version('a', 5000)
      await harness.apply(setQuota(5000))
      expect(harness.state.quota).toMatchObject({ bytes: 5000, usedBytes })
      await harness.apply(setQuota(large))
      await harness.reopen()
      expect(harness.state.quota).toMatchObject({ bytes: large, usedBytes })
      await harness.apply(setQuota(0))
      await harness.reopen()
      expect(harness.state.quota).toMatchObject({ bytes: 0, usedBytes: 0 })
    }))

  test('raises an alarm that clears when the rejected write fits or 10% is free', () =>
    withState(async (harness) => {
      const alarms = () => harness.state.alarms.list()
      const codeOf = async (command: Command) => {
        const outcome = await harness.apply(command)
        return outcome?.response instanceof Error && 'code' in outcome.response
          ? outcome.response.code
          : 'done'
      }
      const write = (key: string, length: number) =>
        codeOf(operation.put(key, 'x'.repeat(length), 0n))
      await harness.apply(setQuota(10_000))
      for (const key of ['a', 'b', 'c']) expect(await write(key, 2743)).toBe('done')
      expect(await write('d', 743)).toBe('no-space')
      expect(alarms()).toEqual([{ memberId: 7n, alarm: AlarmType.NOSPACE }])
      expect(await write('d', 1)).toBe('no-space')
      expect(await codeOf(operation.deleteRange('a', ''))).toBe('done')
      expect(await write('d', 1)).toBe('no-space')
      await harness.apply(operation.compact(4))
      expect(alarms()).toHaveLength(1)
      await harness.reopen()
      await harness.apply(operation.compact(5))
      expect(alarms()).toEqual([])
      expect(await write('d', 20_000)).toBe('no-space')
      await harness.apply(operation.deleteRange('b', ''))
      await harness.apply(operation.compact(6))
      expect(alarms()).toEqual([])
      await harness.apply(setQuota(10_000, { alarmStays: true }))
      expect(await write('d', 20_000)).toBe('no-space')
      await harness.apply(operation.deleteRange('c', ''))
      await harness.apply(operation.compact(7))
      expect(alarms()).toHaveLength(1)
      expect(await write('d', 1)).toBe('no-space')
    }))
})
