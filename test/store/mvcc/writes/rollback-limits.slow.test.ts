import { expect, test } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import { applyAll } from '../apply-commands.js'
import { operation } from '../state-harness.js'
import { everything, rollback } from './rollback-commands.js'

test.each([
  ['100000 keys', 100_000, 0],
  ['64 MiB', 64, 1024 * 1024 - 7],
])('a rollback restores %s, and changes nothing above that', async (limit, count, valueBytes) => {
  const state = await KeyValueState.open(new MemoryEngine())
  const value = 'v'.repeat(valueBytes)
  for (let at = 0; at < count; at++) {
    state.apply(at + 1, 1, operation.put(`k${String(at).padStart(6, '0')}`, value, 0n))
  }
  state.commit()
  const target = state.revision
  await applyAll(state, operation.deleteRange('k', 'l'), operation.put('z', '', 0n))
  expect(await applyAll(state, rollback(everything, target))).toMatchObject({
    response: { code: 'rollback-too-large', message: expect.stringContaining(limit) },
    revision: target + 2,
  })
  const outcome = await applyAll(state, rollback(['k', 'l'], target))
  expect(outcome).toMatchObject({ response: { recreated: count }, revision: target + 3 })
  expect(state.keyCount).toBe(count + 1)
})
