import { expect, test } from 'vitest'
import { subcommands } from '../../../src/cli/parsing/subcommands.js'
import { rejection } from '../../member/configuration/invoke.js'

const commands = subcommands.flatMap((group) =>
  (group.commands ?? [group]).map(({ name, flags = [], operands = [] }) => {
    const path = [...new Set([group.name, name])]
    const siblings = (group.commands ?? []).flatMap((each) => each.flags ?? [])
    const foreign = siblings.filter(
      ({ long, hidden }) => !hidden && !flags.some((own) => own.long === long),
    )
    return {
      name: path.join(' '),
      words: [...path, ...operands.map(() => 'x')],
      isVariadic: operands.some(([syntax]) => syntax.includes('...')),
      foreign: new Map(foreign.map((each) => [each.long, each.required ? ['1'] : []])),
    }
  }),
)

test.each(commands)('$name rejects the flags of other commands', ({ name, words, foreign }) => {
  expect(rejection({ words: [...words, '--dryrun'] })).toContain('unknown flag')
  for (const [flag = '', value] of foreign) {
    const line = { words: [...words, flag, ...value] }
    expect(rejection(line)).toContain(`${name}: unexpected argument ${flag}`)
  }
})

test.each(commands.filter((each) => !each.isVariadic))(
  '$name rejects surplus operands',
  ({ words }) => {
    for (const surplus of [['0'], ['', '0']]) {
      expect(rejection({ words: [...words, ...surplus] })).toContain('unexpected argument')
    }
    const line = { words: [...words, ''] }
    expect(rejection(line)).toContain('unexpected argument ""')
  },
)
