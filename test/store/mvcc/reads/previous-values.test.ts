import { expect, test, vi } from 'vitest'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import { RecordingEngine } from '../recording-engine.js'
import { operation } from '../state-harness.js'

async function openState() {
  const engine = new RecordingEngine()
  const state = await KeyValueState.open(engine)
  let index = 0
  const apply = async (command) => {
    const outcome = await state.apply(++index, 1, command)
    state.commit()
    return outcome
  }
  return { engine, apply }
}

const previousOf = ({ events }) => events.map(({ prevKv }) => prevKv?.value.toString().slice(0, 5))

test.each([
  ['an update', operation.put('a', 'new', 0n)],
  ['a deletion', operation.deleteRange('a', '')],
])('the previous value of %s comes from the row cache', async (_, command) => {
  const { engine, apply } = await openState()
  await apply(operation.put('a', 'old', 0n))
  const outcome = await apply(command)
  const get = vi.spyOn(engine, 'get')
  expect(previousOf(outcome)).toEqual(['old'])
  expect(get).not.toHaveBeenCalled()
})

test('a superseded row of another key or revision is never taken for the previous value', async () => {
  const { apply } = await openState()
  const tooLargeToCache = 'x'.repeat(300_000)
  for (const value of ['first', tooLargeToCache]) await apply(operation.put('a', value, 0n))
  expect(previousOf(await apply(operation.put('a', 'last', 0n)))).toEqual(['xxxxx'])
  await apply(operation.put('b', 'other', 0n))
  expect(previousOf(await apply(operation.deleteRange('a', 'c')))).toEqual(['last', 'other'])
})
