import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { errorCodesPage, errorCodesPagePath } from '../../scripts/generate/error-codes-page.js'
import { quorumProblems } from '../../src/domain/problems/availability.js'

const root = join(import.meta.dirname, '..', '..')
const read = (path: string): string => readFileSync(join(root, path), 'utf8')

test.each(['troubleshoot', 'recover'])(
  'every message that %s.md lists is in the source',
  (page) => {
    const source = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts'))
      .flatMap((path) => read(join('src', path)).split('\n'))
      .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
      .join('\n')
    const firstCells = read(`docs/operations/${page}.md`).match(/^\| `[^|]+/gm) ?? []
    const messages = firstCells.flatMap((cell) => cell.split('`').filter((_, i) => i % 2 === 1))

    expect(messages.length).toBeGreaterThan(5)
    expect(messages.filter((message) => !source.includes(message))).toEqual([])
  },
)

test('the incident page shows what status reports when two of three members are down', () => {
  const status = {
    leader: 0n,
    raftIndex: 1,
    raftAppliedIndex: 1,
    errors: [],
    dbSize: 0,
    dbSizeQuota: 0,
  }
  const [{ severity, title, id, detail, remedy }] = quorumProblems(
    ['a', 'b', 'c'].map((name, i) => ({
      member: { id: BigInt(i + 1), name, isLearner: false },
      status: name === 'a' ? status : undefined,
    })),
  )
  expect(read('docs/operations/recover.md')).toContain(
    `${severity}: ${title} (${id})\n  ${detail}\n  ${remedy.split('\n')[0]}\n`,
  )
})

test('the error code page is up to date (run `npm run generate`)', () => {
  expect(read(errorCodesPagePath)).toBe(errorCodesPage())
})

test('the error code page has the status that is sent, where the catalogue has another', () => {
  expect(errorCodesPage()).toContain('| `too-many-requests` | UNKNOWN |')
})
