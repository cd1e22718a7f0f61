import { expect, test } from 'vitest'
import { keywordProblems } from '../../src/schema/keyword-problems.js'

test.each([
  [[{ properties: { a: { maximun: 50 } } }], '"maximun" (did you mean "maximum"?)'],
  [[{ propertis: {} }], '"propertis" (did you mean "properties"?)'],
  [[{ anyOf: [{ items: { max_length: 1 } }] }], '"max_length" (did you mean "maxLength"?)'],
  [[{ $defs: { a: { tpye: 'string' } } }], '"tpye" (did you mean "type"?)'],
  [[{ $ref: 'b.json#/a' }, { a: { requird: [] } }], '"requird" (did you mean "required"?)'],
  [[{ discount: 5, db: { host: 'a' } }], 'no JSON Schema keyword, only names such as "discount"'],
])('reports %j', (documents, text) => {
  expect(keywordProblems(documents)).toEqual([expect.stringContaining(text)])
})

test.each([
  [[{}]],
  [[true]],
  [[{ type: 'object', 'x-type': 1, 'ui:title': 1, tsType: 1, unit: 's', notes: '', note: '' }]],
  [[{ type: 'string', markdownDescription: '', errorMessage: {}, example: 1, nullable: true }]],
  [[{ properties: { maximun: {}, type: {}, properties: { properties: { item: true } } } }]],
  [[{ default: { maximun: 1 }, const: { tpye: 1 }, enum: [{ item: 1 }], examples: [{ nt: 1 }] }]],
  [[{ $ref: '#/types/item', types: { item: {}, formats: {} } }]],
  [[{ $ref: 'b.json#/percent' }, { percent: {}, patterns: {} }]],
])('accepts %j', (documents) => {
  expect(keywordProblems(documents)).toEqual([])
})
