import { expect, test } from 'vitest'
import { withoutHiddenNames } from '../../../src/domain/problems/hidden-names.js'
import { prefixQuotaProblems } from '../../../src/domain/problems/prefix-quotas.js'

const quota = (prefix: string, usedBytes: number | undefined, bytes = 1000) => ({
  prefix: Buffer.from(prefix),
  bytes,
  usedBytes,
})

test('warns from 90% on, with the same detail at any usage', () => {
  const quiet = [quota('a/', 899), quota('b/', undefined), quota('c/', 5, 0)]
  expect(prefixQuotaProblems(quiet)).toEqual([])
  const problems = prefixQuotaProblems([quota('a\n/', 900)])
  expect(problems).toMatchObject([
    { severity: 'warning', detail: '"a\\n/" uses at least 90% of its quota' },
  ])
  expect(prefixQuotaProblems([quota('a\n/', 2000)])).toEqual(problems)
})

test('names 20 prefixes, and to a reader only their own', () => {
  const problems = prefixQuotaProblems(Array.from({ length: 23 }, (_, at) => quota(`é${at}/`, 950)))
  expect(problems).toHaveLength(21)
  const own = Buffer.from('é1/')
  const reader = {
    user: 'ann',
    mayListTopics: true,
    mayListUsers: false,
    mayReadPrefix: (prefix: string) => prefix === own.toString('latin1'),
  }
  const shown = withoutHiddenNames(problems, reader)
  expect(shown.map(({ detail, fields }) => [detail, fields?.prefixBase64])).toEqual([
    ['a prefix that you may not read uses at least 90% of its quota', ''],
    ['"é1/" uses at least 90% of its quota', own.toString('base64')],
    ['and 3 more', ''],
  ])
})
