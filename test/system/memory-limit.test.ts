import { totalmem } from 'node:os'
import { expect, test } from 'vitest'
import { cgroupLimit, memoryBytes, resourceLimit } from '../../src/system/memory-limit.js'

const v2 = '30 25 0:26 / /cg rw - cgroup2 cgroup2 rw\n'
const v1 = (root: string) =>
  `40 36 0:36 ${root} /cg/mem\\040ory rw - cgroup cgroup rw,memory\n${v2}`
const unlimited = '9223372036854771712\n'

test.each<[string, string, string, Record<string, string>, number]>([
  ['no cgroups', '', '', {}, Number.POSITIVE_INFINITY],
  ['v2 without a limit', '0::/a\n', v2, { '/cg/a/memory.max': 'max\n' }, Number.POSITIVE_INFINITY],
  ['v2 in a namespace', '0::/\n', v2, { '/cg/memory.max': '500\n' }, 500],
  ['memory.high', '0::/\n', v2, { '/cg/memory.max': '500\n', '/cg/memory.high': '400\n' }, 400],
  [
    'v2 reservations',
    '0::/\n',
    v2,
    { '/cg/memory.max': '500\n', '/cg/memory.low': '100\n', '/cg/memory.min': '50\n' },
    500,
  ],
  [
    'a v1 reservation',
    '4:memory:/\n',
    v1('/'),
    {
      '/cg/mem ory/memory.limit_in_bytes': '600\n',
      '/cg/mem ory/memory.soft_limit_in_bytes': '100\n',
    },
    600,
  ],
  [
    'no listed mount',
    '4:memory:/a\n',
    '',
    { '/sys/fs/cgroup/memory/memory.limit_in_bytes': '600\n' },
    600,
  ],
  [
    'a v2 ancestor',
    '0::/a/b\n',
    v2,
    { '/cg/a/b/memory.max': '900\n', '/cg/a/memory.max': '700\n' },
    700,
  ],
  [
    'a v1 ancestor',
    '4:memory:/a/b\n0::/\n',
    v1('/'),
    {
      '/cg/mem ory/a/b/memory.limit_in_bytes': unlimited,
      '/cg/mem ory/a/memory.limit_in_bytes': '600\n',
    },
    600,
  ],
  [
    'a v1 ancestor outside the container',
    '4:cpu,memory:/docker/x\n',
    v1('/docker/x'),
    { '/cg/mem ory/memory.stat': 'rss 1\nhierarchical_memory_limit 300\n' },
    300,
  ],
  [
    "another group's mount",
    '4:memory:/a\n',
    v1('/b'),
    { '/cg/mem ory/memory.limit_in_bytes': '600\n' },
    Number.POSITIVE_INFINITY,
  ],
])('cgroup limit: %s', (_name, groups, mounts, limits, expected) => {
  const files = new Map(Object.entries(limits))
  files.set('/proc/self/cgroup', groups).set('/proc/self/mountinfo', mounts)
  expect(cgroupLimit((path) => files.get(path) ?? '')).toBe(expected)
})

test('resource limits count if they are set', () => {
  const limits = (data: string) =>
    `Max data size   ${data}   unlimited   bytes\nMax stack size   8   unlimited   bytes\n`
  expect(resourceLimit(() => limits('700'))).toBe(700)
  expect(resourceLimit(() => limits('unlimited'))).toBe(Number.POSITIVE_INFINITY)
})

test('the available memory is at most the physical memory', () => {
  expect(memoryBytes()).toBeGreaterThan(0)
  expect(memoryBytes()).toBeLessThanOrEqual(totalmem())
})
