import { expect, test } from 'vitest'
import { ReportTracker } from '../../../src/settings/source/report-tracker.js'

/** An instance that runs with `a` and `b` at revision 1. Each `change` is the next revision. */
function start() {
  const state = new ReportTracker()
  const keys = new Map()
  let revision = 0
  const read = (at = revision) => {
    const entries = [...keys.values()].sort((a, b) => a.key.compare(b.key))
    const snapshot = { revision: at, fromCache: false, layers: [entries] }
    state.read(snapshot)
    return snapshot
  }
  const change = (values) => {
    revision++
    for (const [key, value] of Object.entries(values)) {
      if (value === undefined) keys.delete(key)
      else
        keys.set(key, { key: Buffer.from(key), value: Buffer.from(value), modRevision: revision })
    }
    return read()
  }
  const reject = (values, key) => {
    state.reject(change(values), { key: key && Buffer.from(key), reason: 'bad' })
    return [state.summary.rejected.key, state.summary.rejected.reason]
  }
  const first = change({ a: '1', b: '1' })
  state.accept(first)
  state.run(first)
  return { state, keys, read, change, reject }
}

test('a reload changes nothing, and a put of the same value advances the revision', () => {
  const { state, read, change } = start()
  const before = state.summary
  state.run(read(50))
  expect(state.summary).toEqual(before)
  change({ a: '1' })
  expect(state.summary.running.revision).toBe(2)
})

test('an instance stays behind until it runs with a change, even one that is undone', () => {
  const { state, change } = start()
  state.accept(change({ a: '2' }))
  const undone = change({ a: '1' })
  change({ a: '1' })
  expect(state.summary.running.revision).toBe(1)
  state.run(undone)
  expect(state.summary.running.revision).toBe(4)
})

test('a revision of another history is not reported', () => {
  const { state, keys, read } = start()
  const old = read()
  keys.set('a', { ...keys.get('a'), value: Buffer.from('restored') })
  read()
  expect(state.summary.running).toBeUndefined()
  state.run(old)
  expect(state.summary.running).toBeUndefined()
})

test.each([true, false])(
  'the same contents give a revision to an instance that had none (from the cache: %s)',
  (fromCache) => {
    const state = new ReportTracker()
    const at = (revision) => ({
      revision,
      fromCache: false,
      layers: [[{ key: Buffer.from('a'), value: Buffer.from('1'), modRevision: revision }]],
    })
    const first = { ...at(9), fromCache }
    if (!fromCache) state.read(first)
    state.run(first)
    expect(state.summary.running?.revision).toBe(fromCache ? undefined : 9)
    state.read(at(5))
    expect(state.summary.running.revision).toBe(5)
  },
)

test('the cause outlasts other changes and a second bad value, and then moves on', () => {
  const { reject } = start()
  expect(reject({ a: 'x' }, 'a')).toEqual(['a', 'bad (since revision 2)'])
  expect(reject({ b: 'x' }, 'a')).toEqual(['a', 'bad (since revision 2)'])
  expect(reject({ a: 'y' }, 'a')).toEqual(['a', 'bad (since revision 2)'])
  expect(reject({ a: '2' }, 'b')).toEqual(['b', 'bad (since revision 3)'])
})

test('a deletion that was hidden behind another cause keeps its revision', () => {
  const { reject, state } = start()
  reject({ a: 'x' }, 'a')
  reject({ b: undefined }, 'a')
  expect(reject({ a: '1' }, 'b')).toEqual(['b', 'bad (since revision 3)'])
  expect(state.summary.rejected).toMatchObject({ revision: 4, cause: 3 })
})

test('a key that has become required yields to the change that made it so', () => {
  const { reject } = start()
  expect(reject({ tls: 'true' }, 'cert')).toEqual(['tls', '"cert": bad (since revision 2)'])
  expect(reject({ a: '2' }, 'cert')).toEqual(['tls', '"cert": bad (since revision 2)'])
})

test('of several changed keys, none is blamed at random', () => {
  const { reject } = start()
  expect(reject({ a: '2', b: '2' })).toEqual([undefined, 'bad (since revision 2)'])
  expect(reject({ c: '2' })).toEqual([undefined, 'bad (since revision 2)'])
  expect(reject({ a: '1', b: '1' })).toEqual(['c', 'bad (since revision 3)'])
})
