import { expect, test } from 'vitest'
import { gapsOf, spreadOf, superlinearOf, worstPerJob } from './ranking.js'

const cost = (job, way, cpuMs, rest = {}) => ({
  job,
  interface: way,
  ...spreadOf([cpuMs]),
  isEtcd: false,
  pass: 'tenfold' as const,
  operations: 100,
  ...rest,
})
const summary = (gaps) => gaps.map(({ cost, ratio }) => `${cost.job} ${cost.interface} ${ratio}`)
const baselines = new Map([
  ['list', 'etcd'],
  ['search', 'list'],
])

test("a cost is compared with etcd's through the same interface, or else the nearest", () => {
  const gaps = gapsOf(
    [
      cost('list', 'JSON', 100),
      cost('list', 'server.client', 90),
      cost('list', 'server.store', 40),
      cost('list', 'JSON', 9000, { pass: 'usual' }),
      cost('list', 'gRPC', 10, { isEtcd: true }),
      cost('list', 'JSON', 50, { isEtcd: true }),
      cost('list', 'client', 30, { isEtcd: true }),
    ],
    baselines,
  )
  expect(summary(gaps)).toEqual(['list server.store 4', 'list server.client 3', 'list JSON 2'])
  expect(summary(worstPerJob(gaps))).toEqual(['list server.store 4'])
})

test('a job that etcd lacks is compared with our simpler job, per operation', () => {
  const costs = [
    cost('search', 'gRPC', 50, { operations: 10 }),
    cost('list', 'gRPC', 1, { isEtcd: true, pass: 'usual' }),
    cost('list', 'gRPC', 100),
  ]
  expect(summary(gapsOf(costs, baselines))).toEqual(['search gRPC 5'])
})

test('a cost that is too small to measure, or has no baseline, is not ranked', () => {
  const costs = [
    cost('list', 'gRPC', 5),
    cost('list', 'gRPC', 0.1, { isEtcd: true }),
    cost('rollout', 'command', 500),
  ]
  expect(gapsOf(costs, baselines)).toEqual([])
})

test('a cost is the median of its samples, with their range', () => {
  expect(spreadOf([100, 9, 20])).toEqual({ cpuMs: 20, leastMs: 9, mostMs: 100, samples: 3 })
  expect(spreadOf([4, 2]).cpuMs).toBe(3)
})

test('only our own growth is reported, and only if it is clearly worse than linear', () => {
  const growing = (job, usualMs, tenfoldMs, rest = {}) => [
    cost(job, 'gRPC', usualMs, { pass: 'usual', ...rest }),
    cost(job, 'gRPC', tenfoldMs, rest),
  ]
  const costs = [
    ...growing('linear', 10, 9000, { isEtcd: true }),
    ...growing('linear', 10, 120),
    ...growing('quadratic', 10, 1000),
    cost('noisy', 'gRPC', 10, { pass: 'usual' }),
    cost('noisy', 'gRPC', 0, spreadOf([90, 300, 400])),
    ...growing('tiny', 0.1, 10),
  ]
  expect(summary(superlinearOf(costs))).toEqual(['quadratic gRPC 100'])
})
