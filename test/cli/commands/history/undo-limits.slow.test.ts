import { expect, test } from 'vitest'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'

test.each([
  ['one write', 2, 1_000_000],
  ['the bytes of one response', 17, 1_000_000],
  ['the keys of one response', 20_001, 1],
])('a revision that exceeds %s can be rolled back instead', async (_, count, bytes) => {
  await using server = await createMetastore()
  const run = (line, input?) => runLine(line, { ETCDCTL_ENDPOINTS: server.endpoints[0] }, input)
  const perWrite = bytes > 1 ? 1 : 10_001
  for (let first = 0; first < count; first += perWrite) {
    const length = Math.min(perWrite, count - first)
    const lines = Array.from({ length }, (_, at) => `k${first + at}=${'x'.repeat(bytes)}`)
    await run('import - --prefix big/ --format env', lines.join('\n'))
  }
  const big = { key: 'big/', rangeEnd: 'big0' }
  const { revision } = (await server.store.deleteRange(big)).header
  const { code, out, err } = await run(`undo ${revision} --yes`)
  expect([code, out]).toEqual([1, ''])
  expect(err).toContain(count === 2 ? 'one write holds' : 'that an undo reads')
  const [, target] = /roll back its prefix to revision (\d+) instead/.exec(err)
  await run(`rollback big/ --to ${target} --yes`)
  expect((await server.store.range({ ...big, countOnly: true })).count).toBe(count)
})
