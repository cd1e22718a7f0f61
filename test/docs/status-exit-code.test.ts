import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { runLine } from '../support/run-command.js'

test('status --help and the manual give the same causes of exit code 1', async () => {
  const causesIn = (text: string) =>
    /if the cluster is unhealthy: (.*?)\./.exec(text.replace(/\s+/g, ' '))[1]
  const manual = readFileSync('docs/reference/command-line.md', 'utf8')
  expect(causesIn((await runLine('status --help', {})).out)).toBe(causesIn(manual))
})
