import { expect, test } from 'vitest'
import { privateTests } from './private-tests.js'

const path = 'test/cli/a.test.ts'
const unit = "import { Unit } from '../../src/cli/unit.js';"
const helpers = {
  'test/support/outer.ts': "import './inner.js'",
  'test/support/inner.ts': "import './outer.js'; import '../../src/cli/command.js'",
  'test/support/clock.ts': "import '../../src/base/time/clock.js'",
}

test.each([
  ['a private class', `${unit} import '../support/clock.js'`, [path]],
  ['only a public type', `${unit} import type { Store } from '../../src/index.js'`, [path]],
  ['an entry point too', `${unit} import '../../src/client.js'`, []],
  ['an entry point later', "await import('../../src/index.js')", []],
  ["the command line through a helper's helper", `${unit} import '../support/outer.js'`, []],
  ['the means to start a program', `${unit} import 'node:child_process'`, []],
])('classifies a test that imports %s', (_, text, expected) => {
  expect(privateTests(new Map(Object.entries({ ...helpers, [path]: text })))).toEqual(expected)
})
