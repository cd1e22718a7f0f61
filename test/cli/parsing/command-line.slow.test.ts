import { expect, test } from 'vitest'
import { counted } from '../../../src/cli/output/printing.js'
import { commandTree } from '../../../src/cli/parsing/command-line.js'
import { allCommands } from '../../../src/cli/parsing/command-tree.js'
import { invoke, rejection } from '../../member/configuration/invoke.js'

test.each<[string, string, string[], object]>([
  ['topic create t --partitions 3', 'topic create', ['t'], { partitions: '3' }],
  ['topic --partitions=3 create t', 'topic create', ['t'], { partitions: '3' }],
  ['topic create --dry-run t', 'topic create', ['t'], { 'dry-run': true }],
  ['topic read t --partition 1 --partition 2', 'topic read', ['t'], { partition: '2' }],
  ['topic append t -- -name --help --', 'topic append', ['t', '-name', '--help', '--'], {}],
  ['topic -- append t -x', 'topic append', ['t', '-x'], {}],
  ['topic append t - list', 'topic append', ['t', '-', 'list'], {}],
  ['topic read t --from=-1', 'topic read', ['t'], { from: '-1' }],
  ['topic reassignments', 'topic reassignments', [], {}],
  ['mirror --from a --prefix=-name', 'mirror', [], { from: 'a', prefix: '-name' }],
  ['snapshot save --user u:p f', 'snapshot save', ['f'], { user: 'u:p' }],
  ['snapshot --bump-revision 0 restore f', 'snapshot restore', ['f'], { 'bump-revision': '0' }],
  ['snapshot restore f -name=a --debug', 'snapshot restore', ['f'], { name: 'a', debug: 'true' }],
  ['snapshot restore -data-dir d f', 'snapshot restore', ['f'], { 'data-dir': 'd' }],
  ['snapshot restore --keep-access f', 'snapshot restore', ['f'], { 'keep-access': 'true' }],
  ['--endpoints e --user=get get k', 'get', ['k'], { endpoints: ['e'], user: 'get' }],
  ['--endpoints a get k --endpoints b,c', 'get', ['k'], { endpoints: ['a', 'b,c'] }],
  ['snapshot --endpoints a save f', 'snapshot save', ['f'], { endpoints: ['a'] }],
  ['--password -name get k', 'get', ['k'], { password: '-name' }],
  ['--debug -d x get k', 'get', ['k'], { debug: 'true', 'discovery-srv': 'x' }],
  ['--max-request-bytes 9 get k', 'get', ['k'], { 'max-request-bytes': '9' }],
  ['--json status', 'status', [], { json: true }],
  ['--endpoints e topic list', 'topic list', [], { endpoints: ['e'] }],
  ['get --insecure-transport k', 'get', ['k'], { 'insecure-transport': 'true' }],
  ['put k -- --insecure-transport', 'put', ['k', '--insecure-transport'], {}],
])('parses %s', (line, name, operands, given) => {
  const { flags, ...command } = invoke({ words: line.split(' ') })
  expect(command).toEqual({ kind: 'subcommand', name, operands })
  const present = Object.entries(flags).filter(([, value]) => value === true || value?.length > 0)
  expect(Object.fromEntries(present)).toEqual(given)
})

test.each([
  ['--data-dir d snapshot restore f', '"snapshot": a command must be the first argument'],
  [
    'snapshot burn',
    'snapshot burn: unknown command (expected one of save, status, restore, list, delete)',
  ],
  ['snapshot status', 'snapshot status: missing file name'],
  ['snapshot restore f --endpoints e', 'snapshot restore: unexpected argument --endpoints'],
  ['snapshot save f --data-dir d', 'snapshot save: unexpected argument --data-dir'],
  ['snapshot restore f --version', '--version: unknown flag'],
  ['topic create ', 'topic create: missing topic name'],
  ['topic list --name a', '--name: unknown flag'],
  ['member update 1', 'member update: unknown command; use `etcdctl member update`'],
  ['compaction 5', '(see also `metastore compact`)'],
  ['compact', 'compact: missing time or revision'],
  ['user add a --no-password', '--cert-only for no password'],
  ['--enable-pprof compact', '"compact": a command must be the first argument'],
  ['--endpoints e -wtable endpoint health', 'use `etcdctl endpoint`'],
  ['--debug defrag', 'use `etcdctl defrag`'],
  ['--data-dir d defrag', 'use `etcdctl defrag`'],
  ['--hex -d example.test lease list', 'use `etcdctl lease`'],
  ['--enable-pprof defrag', 'use `etcdctl defrag`'],
  ['--enable-pprof status', '"status": a command must be the first argument'],
  ['help role add', 'use `etcdctl role`'],
  ['--endpoints e', 'did you mean to add a command'],
  ['topic append t -x', '-x: unknown flag'],
  ['topic create t --dry-run=false', '--dry-run: does not take a value'],
  ['topic read t --folow', '--folow: unknown flag (did you mean --follow?)'],
  ['mirror --from', '--from: requires a value'],
  ['mirror --from a --prefix --overwrite', '--prefix: requires a value'],
  ['stauts', '"stauts": unknown command (did you mean status?)'],
  ['set k v', '"set": unknown command (did you mean put?)'],
  ['launch', '"launch": unknown command (expected one of get, put, '],
  ['serve get k', 'serve: unexpected argument "get"'],
  ['serve --name a get k', '"get": a command must be the first argument'],
  ['serve --endpoints e', '--endpoints: unknown flag for the server'],
  ['--name a serve', '"serve": a command must be the first argument'],
  ['--enable-pprof serve', '"serve": a command must be the first argument'],
  ['server', '"server": unknown command (did you mean serve?)'],
  ['start', '"start": unknown command (did you mean serve?)'],
  ['completion', 'completion: missing shell name (bash or zsh)'],
  ['completion fish', 'completion: the shell must be bash or zsh, not "fish"'],
  ['help wacth', '"wacth": unknown command (did you mean watch?)'],
  ['topic craete t', 'topic craete: unknown command (did you mean create?)'],
  ['get k --prefx', '--prefx: unknown flag (did you mean --prefix?)'],
  ['--endpoints e -w json get k', '-w: unknown flag (did you mean --json?)'],
  ['--port 65536', '--port: must be an integer from 0 to 65535, not "65536"'],
  ['--port 1 --listen-client-urls http://localhost:2', '--port: cannot be combined'],
])('rejects %s', (line, message) => {
  expect(rejection({ words: line.split(' ') })).toContain(message)
})

const paths = commandTree().commands.flatMap((group) =>
  allCommands(group).map((each) => [...new Set([group.name(), each.name()])].join(' ')),
)

test.each(paths)('%s has its own help', (path) => {
  for (const flag of ['--help', '-h']) {
    expect(invoke({ words: [...path.split(' '), flag] })).toEqual({
      kind: 'print',
      text: expect.stringMatching(`^Usage: metastore ${path} [<[]`),
    })
  }
})

test.each(['snapshot', 'topic'])('%s without a command prints its help', (group) => {
  expect(invoke({ words: [group] })).toEqual(invoke({ words: [group, '--help'] }))
})

test.each([
  ['help serve', '--help'],
  ['help topic create', 'topic create --help'],
  ['version', '--version'],
  ['-v', '--version'],
  ['serve --help', '--help'],
  ['serve -name serve -force --port 4000', '--name serve -force --port 4000'],
  ['--debug true', '--debug=true'],
  ['--port 4000', '--listen-client-urls http://localhost:4000'],
])('%s is the same as %s', (one, other) => {
  expect(invoke({ words: one.split(' ') })).toEqual(invoke({ words: other.split(' ') }))
})

test('help lists every command on one screen', () => {
  const lines = invoke({ words: ['help'] }).text.split('\n')
  expect(lines.length).toBeLessThanOrEqual(24)
  expect(lines.filter((line) => line.length > 80)).toEqual([])
  const names = commandTree().commands.map((each) => each.name())
  expect(
    lines.filter((line) => line.startsWith(' ')).flatMap((line) => line.trim().split(', ')),
  ).toEqual(names)
})

test('--help starts with that screen, and lists the commands only there', () => {
  const [screen, all] = ['help', '--help'].map((word) => invoke({ words: [word] }).text)
  expect(all.slice(0, screen.length)).toBe(screen)
  expect(all.slice(screen.length)).toMatch(/^\n\nThe server .*\n\nMember:\n {2}--name /)
  expect(all).not.toContain('Commands:')
})

test.each(['serve', 'serve -v', '-v --name a', '--name a -v', '--name -v', '-v=2', '-vv'])(
  '%s runs the server',
  (line) => expect(invoke({ words: line.split(' ') }).kind).toBe('serve'),
)

test("a group's help has each meaning of a flag", () => {
  expect(invoke({ words: ['topic', '--help'] }).text).toMatch(
    /--partition <number> +append, reassign: .*default: 0.*\n +read: .*all partitions.*\n +accept-loss: /,
  )
})

test('only a count of one has a singular noun', () => {
  const texts = [0, 1, 2].map((count) => counted(count, 'lease'))
  expect(texts).toEqual(['0 leases', '1 lease', '2 leases'])
})

test('every command that prints results has --json', () => {
  const withoutJson = allCommands(commandTree())
    .filter(({ commands }) => commands.length === 0)
    .filter(({ options }) => !options.some(({ long }) => long === '--json'))
  expect(withoutJson.map((command) => command.name())).toEqual(['run', 'completion', 'help'])
})
