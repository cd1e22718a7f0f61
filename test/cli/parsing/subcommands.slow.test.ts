import { expect, test } from 'vitest'
import { subcommands } from '../../../src/cli/parsing/subcommands.js'
import { invoke, rejection } from '../../member/configuration/invoke.js'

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

const narrowing: Record<string, string[]> = {
  'topic delete': ['--partition', '--partitions', '--replicas', '--from', '--cancel'],
  'topic alter': ['--partition', '--from', '--cancel'],
  'topic reassign': ['--partitions', '--from'],
  'topic accept-loss': ['--replicas', '--from', '--cancel'],
}

test.each(commands)('$name ignores no flag silently', ({ name, words, foreign }) => {
  expect(rejection({ words: [...words, '--dryrun'] })).toContain('unknown flag')
  for (const [flag = '', value] of foreign) {
    const line = { words: [...words, flag, ...value] }
    const isIgnored = name.startsWith('topic')
      ? !narrowing[name]?.includes(flag)
      : `${name} ${flag}` === 'snapshot status --bump-revision'
    if (isIgnored) {
      const { warnings, flags } = invoke(line)
      expect(warnings).toEqual([`warning: ${name} ignores ${flag}`])
      expect(flags).not.toHaveProperty(flag.slice(2))
    } else expect(rejection(line)).toContain(`${name}: unexpected argument ${flag}`)
  }
})

test.each(commands.filter((each) => !each.isVariadic))(
  '$name ignores no operand silently',
  ({ name, words }) => {
    for (const surplus of [['0'], ['', '0']]) {
      expect(rejection({ words: [...words, ...surplus] })).toContain('unexpected argument')
    }
    const line = { words: [...words, ''] }
    if (name.startsWith('topic')) expect(invoke(line).warnings).toHaveLength(1)
    else expect(rejection(line)).toContain('unexpected argument ""')
  },
)
