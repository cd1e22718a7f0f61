import { expect, test } from 'vitest'
import type { Outcome } from './measurement.js'
import { renderBriefTable, renderTable } from './table.js'

test('compares medians, shows spread and latency, and explains missing results', () => {
  const outcomes = (figures: number[], p99Ms: number) =>
    figures.map((figure) => ({ figure, latency: { p50Ms: 0.5, p99Ms, maxMs: 9 } }))
  const rows = [
    { name: 'put', unit: 'requests/s' },
    { name: 'start', unit: 'ms' },
    { name: 'hash', unit: 'ms' },
  ]
  const ours = new Map<string, Outcome[]>([
    ['put', outcomes([9_000, 30_000, 12_000], 30)],
    ['start', [{ figure: 100 }]],
    ['hash', [{ omitted: 'not there' }, { omitted: 'not there' }]],
  ])
  const theirs = new Map<string, Outcome[]>([
    ['put', outcomes([6_000], 15)],
    ['start', [{ figure: 200 }]],
    ['hash', [{ figure: 7 }]],
  ])
  const columns = [
    { name: 'ours', outcomes: ours },
    { name: 'theirs', outcomes: theirs },
  ]
  expect(renderTable(rows, columns).split('\n')).toEqual([
    '| row | ours | theirs | ours / theirs |',
    '| --- | ---: | ---: | ---: |',
    '| put (requests/s) | 12,000 (9,000 to 30,000); 0.50 / 30.0 ms | 6,000; 0.50 / 15.0 ms | 2.00; 2.00 |',
    '| start (ms) | 100 | 200 | 0.50 |',
    '| hash (ms) | - | 7.00 | - |',
    '',
    '- ours, hash: not there',
    '',
  ])
})

test('shows CPU time, and that a warm-up reached its limit', () => {
  const column = (name: string, ...rounds: Outcome[]) => ({
    name,
    outcomes: new Map([['put', rounds]]),
  })
  const columns = [
    column('a', { figure: 100, cpuMs: 0.04, unsteady: true }, { figure: 100, cpuMs: 0.06 }),
    column('b', { figure: 200, cpuMs: 0.2 }),
  ]
  expect(renderTable([{ name: 'put', unit: 'requests/s' }], columns)).toContain(
    '| 100 (100 to 100); CPU 50.0 µs; warm-up limit reached | 200; CPU 200 µs | 0.50; CPU 0.25 |',
  )
})

test('a brief table has one number per cell, and compares the first column with the others', () => {
  const column = (name: string, ...rounds: Outcome[]) => ({
    name,
    outcomes: new Map([['put', rounds]]),
  })
  const columns = [
    column('new', { figure: 1000, cpuMs: 1, stolenPart: 0.5 }, { figure: 2000, unsteady: true }),
    column('old', { figure: 750 }),
    column('etcd', { omitted: 'not there' }),
  ]
  expect(renderBriefTable([{ name: 'put', unit: 'requests/s' }], columns).split('\n')).toEqual([
    '| Measurement | new | old | etcd | Ratio to old | Ratio to etcd |',
    '| --- | ---: | ---: | ---: | ---: | ---: |',
    '| put (requests/s) | 1,500 | 750 | - | 2.00 | - |',
    '',
    '- etcd, put: not there',
    '',
  ])
})

test('lists the per-second results of every round', () => {
  const rounds = [
    { figure: 80, perSecond: [4.6, 80] },
    { figure: 7, perSecond: [7, 6] },
  ]
  const columns = [{ name: 'a', outcomes: new Map([['worst', rounds]]) }]
  expect(renderBriefTable([{ name: 'worst', unit: 'ms' }], columns)).toContain(
    '- a, worst: each second of round 1: 5 80\n- a, worst: each second of round 2: 7 6\n',
  )
})

test('compares each column with the last', () => {
  const rows = [{ name: 'put', unit: 'requests/s' }]
  const columns = [300, 200, 400, 100].map((figure, index) => ({
    name: ['level', 'grpc-js', 'memory', 'etcd'][index] ?? '',
    outcomes: new Map<string, Outcome[]>([['put', [{ figure }]]]),
  }))
  expect(renderTable(rows, columns).split('\n').slice(0, 3)).toEqual([
    '| row | level | grpc-js | memory | etcd | level / etcd | grpc-js / etcd | memory / etcd |',
    '| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |',
    '| put (requests/s) | 300 | 200 | 400 | 100 | 3.00 | 2.00 | 4.00 |',
  ])
})
