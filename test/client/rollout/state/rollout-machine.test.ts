import { expect, test } from 'vitest'
import { advance } from '../../../../src/client/rollout/state/rollout-machine.js'
import { firstFailureOf, ranWellOf } from '../../../../src/client/rollout/state/rollout-record.js'

const events = {
  ready: { type: 'ready', afterMs: 1, isRetrial: false },
  retrial: { type: 'ready', afterMs: 1, isRetrial: true },
  fallback: { type: 'ready', afterMs: 1, isRetrial: false, isFallback: true },
  settled: { type: 'settled' },
  failed: { type: 'failed', verdict: { kind: 'failed', reason: '' } },
  crashed: { type: 'failed', verdict: { kind: 'crashed', reason: '' } },
}

test.each([
  ['ready 2', [1, 2, undefined, undefined]],
  ['ready 2, failed 3, failed 4', [1, 2, 3, 'failed']],
  ['ready 2, crashed 2, ready 2', [1, 1, 2, 'crashed']],
  ['failed 2, ready 2', [1, 1, 2, 'failed']],
  ['failed 2, retrial 2', [1, 2, undefined, undefined]],
  ['crashed 2, retrial 2', [1, 2, undefined, 'crashed']],
  ['crashed 2, settled 2', [2, 2, undefined, undefined]],
  ['crashed 2, ready 3, crashed 3', [1, 1, 2, 'crashed']],
  ['ready 2, crashed 2, ready 3, ready 2, crashed 3', [1, 1, 2, 'crashed']],
  ['failed 2, ready 3, crashed 3', [1, 1, 3, 'crashed']],
  ['crashed 2, ready 3, crashed 4, fallback 2, crashed 3', [1, 1, 3, 'crashed']],
  ['failed 2, ready 3, failed 4', [1, 3, 4, 'failed']],
  ['failed 2, failed 3, ready 2', [1, 1, 2, 'failed']],
  ['failed 2, failed 3, settled 2', [2, 2, 3, 'failed']],
])('the good, well-run and first failed revisions and the verdict after %s', (steps, expected) => {
  let record = { prefixes: ['web/'], worked: [] }
  for (const [name, text] of `settled 1, ${steps}`.split(', ').map((step) => step.split(' '))) {
    const state = { revision: Number(text), marks: [{ keys: 1, modRevision: Number(text) }] }
    record = advance(record, state, events[name], 9)
    expect(advance(record, state, events[name], 9)).toEqual(record)
  }
  const states = [record.good, ranWellOf(record), firstFailureOf(record)]
  expect([...states.map((each) => each?.revision), record.candidate.verdict?.kind]).toEqual(
    expected,
  )
})
