// The same random references, expanded by us and by Docker Compose.

import { execFileSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { expandReferences } from '../../../src/transfer/keys/index.js'
import { cases } from '../../support/effort.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const variables = { SET: 'a b', EMPTY: '', CHAIN: `<\${SET}\${UNSET:-c}>` }

// Compose miscounts some braces that are not a reference's, so the unit tests cover those.
const { template } = fc.letrec((tie) => ({
  template: fc.array(tie('part'), { maxLength: 3 }).map((parts) => parts.join('')),
  part: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom('x', ' y', ':-', '?', '+', `$\${SET}`, `$$\${SET}`),
    fc.constantFrom('SET', 'EMPTY', 'CHAIN').map((name) => `\${${name}}`),
    fc.constantFrom('SET:?', 'SET?', 'EMPTY?', 'CHAIN:?').map((head) => `\${${head}needed}`),
    fc
      .tuple(
        fc.constantFrom('SET', 'EMPTY', 'UNSET', 'CHAIN'),
        fc.constantFrom(':-', '-', ':+', '+'),
        tie('template'),
      )
      .map((words) => `\${${words.join('')}}`),
  ),
}))

test('references have the values that Docker Compose gives them', async () => {
  await using folder = await temporaryFolder('references')
  const values = await fc.sample(template, cases(2000))
  const entries = [
    ...Object.entries(variables),
    ...values.map((value, at) => [`V${at}`, `<${value}>`]),
    ['OWN', `\${OWN:-7}`],
  ]
  const compose = resolve('.runtimes/compose/bin/docker-compose')
  expect(existsSync(compose), 'run .ci/install-runtimes compose').toBe(true)
  const write = (name: string, text: string) => writeFileSync(join(folder.path, name), text)
  write('app.env', entries.map(([name, value]) => `${name}="${value}"\n`).join(''))
  write('compose.yaml', 'name: test\nservices: { web: { image: none, env_file: app.env } }')
  const output = execFileSync(compose, ['config', '--format', 'json'], {
    cwd: folder.path,
    env: { PATH: process.env.PATH, HOME: folder.path },
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  })
  // Compose prints each `$` doubled, so that its output is a Compose file.
  const theirs = JSON.parse(output.replaceAll('$$', '$')).services.web.environment
  const options = { isTyped: false, maxInsertedMiB: 16 }
  const [ours] = expandReferences([{ prefix: '', entries }], options).layers
  const compared = ours.entries.map(([name, value], at) => [entries[at][1], value, theirs[name]])
  expect(compared.filter(([, value, wanted]) => value !== wanted)).toEqual([])
})
