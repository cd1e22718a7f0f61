import { expect, test } from 'vitest'
import { type DeliberateDifference, Exceptions, type NotBuiltYet } from './differences.js'

const scenario = { name: 'kv' }
const countsTwice = 'ok.count: expected "1", got "2"'
const listed: DeliberateDifference = {
  steps: { kv: [4] },
  differences: [countsTwice],
  reason: 'It counts twice.',
}
const notBuilt: NotBuiltYet = { scenario: 'kv', from: 6, to: 8, lacks: 'Lock' }
const exceptions = new Exceptions(scenario, [listed], [notBuilt])

const expectedStep = { line: 4, asked: 'a range', differences: [countsTwice] }
const lackingStep = { line: 6, asked: 'a lock', differences: ['ok: expected {}, got nothing'] }

test('a scenario with only listed differences passes', () => {
  expect(exceptions.judge([expectedStep, lackingStep])).toBe('')
})

test('any other difference is reported with its step', () => {
  const differences = [countsTwice, 'ok.more: expected nothing, got true']
  const told = exceptions.judge([{ ...expectedStep, differences }, lackingStep])
  expect(told).toBe('kv.jsonl:4 a range\n  ok.more: expected nothing, got true')
})

test('a listed difference that no longer occurs fails', () => {
  expect(exceptions.judge([lackingStep])).toBe(
    `kv.jsonl:4 no longer differs as listed: ${countsTwice}`,
  )
})

test('a feature listed as unimplemented fails once its first step matches etcd', () => {
  expect(exceptions.judge([expectedStep])).toBe(
    'kv.jsonl:6 matches etcd, but is listed as unimplemented: Lock',
  )
})

test('steps after the first unimplemented one are ignored', () => {
  expect([5, 6, 7, 8, 9].filter((line) => exceptions.compares(line))).toEqual([5, 6, 9])
})
