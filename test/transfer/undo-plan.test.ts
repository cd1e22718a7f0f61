import { expect, test } from 'vitest'
import { defaultTransactionLimits } from '../../src/transfer/index.js'
import { planUndo, type RevisedKey } from '../../src/transfer/undo-plan.js'

const absent = undefined
const emptyPlan = { changes: [], conflicts: [], skipped: [], unchanged: 0 }

/** Takes a key's value before the revision, after it and now. */
function revised(values: (string | undefined)[], key = 'k'): RevisedKey {
  const [before, after, current] = values.map((value, at) =>
    value === absent ? absent : { key, value, modRevision: 6 + at, isLeased: value === 'leased' },
  )
  return { key, before, after, current }
}

const plan = (keys: RevisedKey[], limits = {}, hasTopicMetadata = false) =>
  planUndo(7, { keys, hasTopicMetadata }, { ...defaultTransactionLimits, ...limits })

test.each([
  ['an update', ['1', '2', '2'], false],
  ['a creation', [absent, '', ''], false],
  ['a deletion', ['', absent, absent], false],
  ['an update that was overwritten', ['1', '2', '3'], true],
  ['an update of a key that is gone', ['1', '2', absent], true],
  ['a creation that was overwritten', [absent, '2', '3'], true],
  ['a deletion of a key that exists again', ['1', absent, '3'], true],
])('undoes %s', (_, values, isConflict) => {
  const key = revised(values)
  const changes = [{ key: 'k', before: key.current, after: values[0] }]
  expect(plan([key])).toEqual({ ...emptyPlan, changes, conflicts: isConflict ? changes : [] })
})

test.each([
  ['has its previous value', ['1', '2', '1'], { unchanged: 1 }],
  ['was created and is gone', [absent, '2', absent], { unchanged: 1 }],
  ['was rewritten with the same value', ['1', '1', '3'], {}],
  ['was leased before', ['leased', '2', '2'], { skipped: ['k'] }],
  ['was leased by the revision', ['1', 'leased', '3'], { skipped: ['k'] }],
  ['is leased now', ['1', '2', 'leased'], { skipped: ['k'] }],
])('does not change a key that %s', (_, values, expected) => {
  expect(plan([revised(values)])).toEqual({ ...emptyPlan, ...expected })
})

test('rejects a revision whose changes exceed one write', () => {
  const keys = ['a', 'b'].map((key) => revised(['x'.repeat(5000), '2', '2'], key))
  const leased = revised([absent, 'leased', 'leased'])
  expect(plan([...keys, leased], { maxOperations: 2 }).changes).toHaveLength(2)
  expect(() => plan(keys, { maxOperations: 1 })).toThrow('too large to undo')
  expect(() => plan(keys, { maxBytes: 10_000 })).toThrow('too large to undo')
})

test('rejects a revision that changed topic metadata', () => {
  expect(() => plan([revised(['1', '2', '2'])], {}, true)).toThrow('topic metadata')
})
