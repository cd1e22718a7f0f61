import { expect, test } from 'vitest'
import { withoutHiddenNames } from '../../../src/domain/problems/hidden-names.js'
import { laxSchemaProblems } from '../../../src/domain/problems/lax-schemas.js'

test('names only the prefixes that the reader may read', () => {
  const problems = laxSchemaProblems(
    ['mine/', 'secret/', 'other/'].map((each) => Buffer.from(each)),
  )
  const shown = withoutHiddenNames(problems, {
    user: 'ann',
    mayListTopics: true,
    mayListUsers: true,
    mayReadPrefix: (prefix) => prefix === 'mine/',
  })
  expect(shown.map(({ detail, fields }) => [detail, fields?.prefixBase64])).toEqual([
    ['the schema of "mine/" would be rejected if it were set now', btoa('mine/')],
    ['the schema of a prefix that you may not read would be rejected if it were set now', ''],
  ])
  expect(JSON.stringify(shown)).not.toMatch(/secret|other\//)
})
