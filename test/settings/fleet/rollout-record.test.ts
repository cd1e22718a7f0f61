import { expect, test } from 'vitest'
import { parseRecord, recordLimits } from '../../../src/settings/fleet/rollout-record.js'

const stateAt = (revision: number) => ({ revision, marks: [{ keys: 1, modRevision: revision }] })
const stage = { name: 'halted', cause: 'failed', failure: { reason: 'it exited', instance: 'a' } }
const record = {
  prefixes: ['app/'],
  stable: { id: 1, state: stateAt(1) },
  trial: {
    id: 3,
    version: { id: 2, state: stateAt(2) },
    stage,
    pioneers: ['a'],
    lost: 0,
    repeats: 0,
  },
  invited: [{ id: 4, instance: 'b' }],
  wave: ['a'],
}
const damaged = { problem: 'damaged rollout state' }
const parse = (json: object, writtenAt = 9) =>
  parseRecord(JSON.stringify({ format: 2, ...json }), writtenAt)

/** Returns a copy for each value in `json`, in which that value is replaced. */
function spoiled(json: object, junk: unknown): object[] {
  return Object.entries(json).flatMap(([key, value]) =>
    [junk, ...(typeof value === 'object' ? spoiled(value, junk) : [])].map((each) =>
      Object.assign(structuredClone(json), { [key]: each }),
    ),
  )
}

test('unknown fields are dropped', () => {
  expect(parse({ ...record, more: 1, trial: { ...record.trial, more: 1 } })).toEqual({ record })
})

test.for([null, true, -1, 1.5])('a record with %s in any place is damaged', (junk) => {
  for (const json of spoiled(record, junk))
    expect(parse(json), JSON.stringify(json)).toEqual(damaged)
})

test('so is one with an unknown stage or cause, too many characters, or no JSON', () => {
  for (const change of [{ name: 'resting' }, { cause: 'fate' }]) {
    const trial = { ...record.trial, stage: { ...stage, ...change } }
    expect(parse({ ...record, trial })).toEqual(damaged)
  }
  expect(parse({ ...record, more: 'x'.repeat(recordLimits.length) })).toEqual(damaged)
  expect(parseRecord('{', 9)).toEqual(damaged)
})

test('a newer format and a revision from the future are told apart from damage', () => {
  expect(parse({ format: 3 })).toMatchObject({ isNewer: true })
  expect(parse(record, 2)).toEqual({ problem: 'rollout state from another cluster' })
})

test('format 1 gives its good state as stable, and its verdict as a halt that undoes nothing', () => {
  const old = { format: 1, prefixes: ['app/'], worked: [stateAt(3), stateAt(2)] }
  const candidate = { state: stateAt(4), verdict: { kind: 'crashed', reason: 'it exited' } }
  expect(parse({ ...old, worked: [] })).toEqual({ record: undefined })
  expect(parse(old)).toMatchObject({ record: { stable: { state: stateAt(2) }, trial: undefined } })
  expect(parse({ ...old, good: stateAt(1), candidate })).toMatchObject({
    record: {
      stable: { state: stateAt(1) },
      trial: { version: { state: stateAt(4) }, stage: { name: 'halted', cause: 'inconclusive' } },
    },
  })
})
