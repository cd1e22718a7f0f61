import { expect, test } from 'vitest'
import { jsonFields } from '../../scripts/generate/json-fields.js'
import { allCommands, commandTree } from '../../src/cli/parsing/command-line.js'
import type { Result } from '../upgrade/command-replay.js'
import { read } from './pages.js'

test('the commands that take --json are those whose fields are documented', () => {
  const names = commandTree().commands.flatMap((group) =>
    allCommands(group)
      .filter(({ commands }) => commands.length === 0)
      .filter(({ options }) => options.some(({ long }) => long === '--json'))
      .map((command) => (command === group ? group.name() : `${group.name()} ${command.name()}`)),
  )
  expect(Object.keys(jsonFields).sort()).toEqual(names.sort())
})

// test/upgrade checks that today's commands still print what is recorded there.
test('every field in the recorded output of 0.9.0 is documented', () => {
  const sessions: Record<string, Result[]> = JSON.parse(read('test/upgrade/commands/9af2316.json'))
  const results = Object.values(sessions)
    .flat()
    .filter(({ line, code }) => line.includes('--json') && code === 0)
  expect(results.length).toBeGreaterThan(20)
  const [, common] = read('docs/reference/command-line.md').split(/^## (?:JSON output|Connection)/m)
  const missing = results.flatMap(({ line, stdout }) => {
    const name = Object.keys(jsonFields).find((each) => line.startsWith(`${each} `))
    // These two link to a description of their own.
    if (name === 'status' || name === 'export') return []
    const linked = jsonFields[name].includes('topic describe') ? jsonFields['topic describe'] : ''
    const text = common + jsonFields[name] + linked
    return [...stdout.matchAll(/"(\w+)":/g)]
      .filter(([, field]) => !text.includes(`\`${field}\``))
      .map(([, field]) => `${name}: ${field}`)
  })
  expect(missing).toEqual([])
})
