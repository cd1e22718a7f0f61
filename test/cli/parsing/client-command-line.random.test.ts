import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { readClientCommand } from '../../../src/cli/parsing/client-command-line.js'
import { serverFlags } from '../../../src/cli/parsing/server-flags.js'
import { hasHandler, subcommands } from '../../../src/cli/parsing/subcommands.js'
import { invoke } from '../../member/configuration/invoke.js'
import { cases } from '../../support/effort.js'

const commands = subcommands.filter(hasHandler).flatMap((group) =>
  (group.commands ?? [group]).map(({ name, flags = [], operands = [] }) => ({
    path: [...new Set([group.name, name])],
    operands: [...(name === 'run' ? ['--'] : []), ...operands.map(() => 'x')],
    flags: flags.flatMap(({ long, short }) => [long ?? [], short ?? []].flat()),
  })),
)

test("reads every command, except those that parse the server's flags", () => {
  const unread = commands.filter(({ path, operands }) => !readClientCommand([...path, ...operands]))
  const names = new Set(unread.map(({ path }) => path[0]))
  expect([...names]).toEqual(['recover', 'accept', 'snapshot'])
})

test.each([
  '',
  '--port 1',
  'version',
  'help get',
  'get k -h',
  'topic',
  'topic crate',
  'get k -name',
])('leaves "%s" to the full parser', (line) => {
  expect(readClientCommand(line.split(' ').filter(Boolean))).toBeUndefined()
})

test('has the same result as the full parser', async () => {
  const ofServer = fc.constantFrom(...serverFlags.flatMap((each) => [each.long, `-${each.name()}`]))
  const other = fc.constantFrom('x', '', '-', '--', '-1', 'true', '-h', '-help', '--version=true')
  const lines = fc.constantFrom(...commands).chain(({ path, operands, flags }) => {
    const own = fc
      .constantFrom(...flags)
      .chain((flag) =>
        fc.constantFrom([flag], [flag, 'x'], [`${flag}=true`], [flag, '--'], [flag.slice(1)]),
      )
    const part = fc.oneof({ arbitrary: own, weight: 4 }, fc.tuple(ofServer), fc.tuple(other))
    const parts = fc.array(part, { maxLength: 2 })
    return fc.tuple(parts, parts).map(([before, after]) => [path, before, operands, after].flat(2))
  })
  await fc.assert(
    fc.property(lines, (words) => {
      const command = readClientCommand(words)
      if (command !== undefined) expect(command).toEqual(invoke({ words }))
    }),
    { numRuns: cases(500) },
  )
})
