import { expect, test } from 'vitest'
import { alteredVariables, rejectAlteredArguments } from '../../src/cli/altered-text.js'

const latin1 = Buffer.from('A=M\xfcller', 'latin1')
const genuine = Buffer.from('A=M\ufffdller')

test.each([
  ['bytes that are not UTF-8', [latin1]],
  ['such bytes beside their look-alike', [genuine, latin1]],
  ['a system that does not show the bytes', []],
])('U+FFFD is taken for an alteration with %s', (_, originals) => {
  const read = () => originals
  expect(() => rejectAlteredArguments('put', ['put', 'k', `${latin1}`], read)).toThrow(
    'put: argument 3 is not valid UTF-8, and would be altered; pass a value on standard input',
  )
  expect(alteredVariables({ A: 'M\ufffdller', B: 'Müller' }, read)).toEqual(['A'])
})

test('a genuine U+FFFD is not', () => {
  const read = () => [genuine, Buffer.from([0xff])]
  expect(() => rejectAlteredArguments('put', ['put', 'ü', `${genuine}`], read)).not.toThrow()
  expect(alteredVariables({ A: 'M\ufffdller' }, read)).toEqual([])
})
