import { expect, test } from 'vitest'
import { jsonFields } from '../../scripts/generate/json-fields.js'
import { commandTree } from '../../src/cli/parsing/command-line.js'
import { allCommands } from '../../src/cli/parsing/command-tree.js'

test('the commands that take --json are those whose fields are documented', () => {
  const names = commandTree().commands.flatMap((group) =>
    allCommands(group)
      .filter(({ commands }) => commands.length === 0)
      .filter(({ options }) => options.some(({ long }) => long === '--json'))
      .map((command) => (command === group ? group.name() : `${group.name()} ${command.name()}`)),
  )
  expect(Object.keys(jsonFields).sort()).toEqual(names.sort())
})
