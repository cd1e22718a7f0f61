import { expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { readInvocation } from '../../../src/cli/parsing/command-line.js'
import {
  chooseIoThreads,
  cpuQuota,
  defaultIoThreads,
} from '../../../src/member/system/io-thread-count.js'

const GiB = 2 ** 30

test.each([
  [2, 64, 0],
  [3.5, 64, 0],
  [4, 64, 2],
  [9, 64, 4],
  [96, 64, 8],
  [96, 1, 2],
  [96, 0.25, 0],
])('%d cores and %d GiB get %d threads', (cores, memory, threads) => {
  expect(defaultIoThreads(cores, memory * GiB)).toBe(threads)
})

test.each([
  ['0::/', { 'cpu.max': '250000 100000\n' }, 2.5],
  ['0::/', { 'cpu.max': 'max 100000\n' }, Infinity],
  [
    '4:cpu,cpuacct:/',
    { 'cpu/cpu.cfs_quota_us': '50000\n', 'cpu/cpu.cfs_period_us': '100000\n' },
    0.5,
  ],
  [
    '4:cpu,cpuacct:/',
    { 'cpu/cpu.cfs_quota_us': '-1\n', 'cpu/cpu.cfs_period_us': '100000\n' },
    Infinity,
  ],
  ['', {}, Infinity],
])('the CPU quota of group "%s" with %j is %d', (group, files, cores) => {
  const read = (path) =>
    path === '/proc/self/cgroup' ? group : (files[path.replace('/sys/fs/cgroup/', '')] ?? '')
  expect(cpuQuota(read)).toBe(cores)
})

function threadsFor(...words) {
  const { configuration } = readInvocation({ words, environment: {}, readFile: () => '' })
  return chooseIoThreads(configuration, silentLogger)
}

test('the flag overrides the default, and grpc-js has no threads', () => {
  expect(threadsFor('--io-threads=13')).toBe(process.platform === 'linux' ? 13 : 0)
  expect(threadsFor('--io-threads=0')).toBe(0)
  expect(threadsFor('--grpc-server=grpc-js')).toBe(0)
  expect(() => threadsFor('--io-threads=2', '--grpc-server=grpc-js')).toThrow(
    'must be 0 with --grpc-server grpc-js',
  )
})
