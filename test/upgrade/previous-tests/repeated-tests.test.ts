import { expect, test } from 'vitest'
import { parseSource } from '../../tidy/source-tree.js'
import { repeatedTests } from './repeated-tests.js'

const [a, b] = ['test/cli/a.test.ts', 'test/cli/b.test.ts']
const inner = 'test/support/inner.ts'
const released = {
  [a]: "import '../support/outer.js'; import '../../src/index.js'; import 'vitest'",
  [b]: 'check(1)',
  'test/support/outer.ts': "import './inner.js'",
  [inner]: "import './outer.js'; export const limit = 1",
  'test/cli/program.js': 'run(1)',
  'test/runner/process-setup.ts': 'setUp(1)',
}

test.each([
  ['nothing has changed', {}, [a, b]],
  ['a test was edited', { [b]: 'check(2)' }, [a]],
  ['a test was deleted', { [b]: undefined }, [a]],
  ['a test became slow', { [b]: undefined, 'test/cli/b.slow.test.ts': 'check(1)' }, [a, b]],
  ['a test became slow and was edited', { [b]: undefined, 'test/cli/b.slow.test.ts': '' }, [a]],
  ["a helper's helper was edited", { [inner]: released[inner].replace('1', '2') }, [b]],
  ['only a type was edited', { [inner]: released[inner].replace(' =', ': number =') }, [a, b]],
  ['a program was edited', { 'test/cli/program.js': 'run(2)' }, []],
  ['the setup was edited', { 'test/runner/process-setup.ts': 'setUp(2)' }, []],
])('finds the repeated tests if %s', (_, edits, expected) => {
  const current = Object.entries({ ...released, ...edits }).flatMap(([path, text]) =>
    text === undefined ? [] : parseSource(path, text),
  )
  expect(repeatedTests(new Map(Object.entries(released)), current)).toEqual(expected)
})
