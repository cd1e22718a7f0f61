import { expect, test } from 'vitest'
import type { Rule } from '../../../../src/store/mvcc/index.js'
import { ownerRoomProblem } from '../../../../src/store/mvcc/rules/rule-room.js'
import { PrefixRule } from '../../../../src/wire/index.js'
import { bytes } from '../state-harness.js'
import { schemaOf } from './rule-commands.js'

const elsewhere = (count: number, json: string) =>
  Array.from({ length: count }, (_, at) => ({
    prefix: `other/${at}/`,
    schema: schemaOf(json),
  })) as Rule[]

test('all owners together leave room for the rules of root', () => {
  const rule = PrefixRule.create({ prefix: bytes('shop/a/'), schema: schemaOf() })
  const problemBeside = (rules: Rule[]) => ownerRoomProblem(rules, rule, 'shop/')
  const large = 'x'.repeat(256 * 1024)
  expect(problemBeside(elsewhere(899, '{}'))).toBeUndefined()
  expect(problemBeside(elsewhere(900, '{}'))).toMatch('no room for more rules')
  expect(problemBeside(elsewhere(11, large))).toBeUndefined()
  expect(problemBeside(elsewhere(12, large))).toMatch('no room for more schemas')
})
