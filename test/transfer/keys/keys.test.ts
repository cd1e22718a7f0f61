import { expect, test } from 'vitest'
import {
  describeProblems,
  maxKeyDepth,
  nestKeys,
  toObject,
  untypedText,
  variableNames,
} from '../../../src/transfer/keys/index.js'

const nest = (...keys: string[]) => nestKeys(keys.map((key) => [key, 1] as const))

test('keys nest at "/", and __proto__ is an ordinary name', () => {
  const object = toObject(nest('a/b', 'a/c', '__proto__/x').tree)
  expect(JSON.stringify(object)).toBe('{"a":{"b":1,"c":1},"__proto__":{"x":1}}')
})

test('keys that do not fit a tree are named', () => {
  const deep = `${'d/'.repeat(maxKeyDepth)}d`
  const { problems } = nest('a', 'a/b', 'c/d/e', 'c', 'x//y', '', deep, deep.slice(2))
  const keys = problems.map((problem) => problem.keys)
  expect(keys).toEqual([['a', 'a/b'], ['c', 'c/d/e'], ['x//y'], [''], [deep]])
})

test('variable names are upper case, valid and distinct', () => {
  const { names, problems } = variableNames(['db/host', 'db-host', 'a.b', '1a', 'a=', '/a', 'a\0'])
  expect([...names.values()]).toEqual(['DB_HOST', 'A_B', '1A'])
  expect(describeProblems(problems, 'p/')).toMatch(
    /^"p\/db\/host", "p\/db-host": .* DB_HOST; "p\/a=", "p\/a\\.*": .*; "p\/\/a": /,
  )
})

test('typed values become text', () => {
  const values = ['"a\\n"', 'null', '1.10', '[1]', 'no', '"a']
  expect(values.map(untypedText)).toEqual(['a\n', '', '1.10', '[1]', 'no', '"a'])
})
