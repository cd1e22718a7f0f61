import { expect, test } from 'vitest'
import { readBenchmarkReport } from './etcd-benchmark.js'

const report = `
Summary:
  Total:\t2.5 secs.
  Slowest:\t0.25 secs.
  Requests/sec:\t4000.5

Latency distribution:
  50% in 6.25e-05 secs.
  99% in 0.002 secs.
  99.9% in 0.125 secs.
`

test('reads the rate and the latencies', () => {
  expect(readBenchmarkReport(report)).toEqual({
    figure: 4000.5,
    latency: { p50Ms: 0.0625, p99Ms: 2, maxMs: 250 },
  })
})

test('rejects a run with failed requests', () => {
  const failed = `${report}\nError distribution:\n  [3]\tetcdserver: too many requests\n`
  expect(() => readBenchmarkReport(failed)).toThrow('too many requests')
})

test('rejects output without results', () => {
  expect(() => readBenchmarkReport('')).toThrow('no results')
})
