import { expect, test } from 'vitest'
import { remedies } from '../../src/domain/remedies/advise.js'
import { render } from '../remedies/printed.js'
import { listFiles } from '../tidy/source-tree.js'
import { commandsIn, rejectionOf, unknownFlagsIn } from './command-check.js'
import { pages, read } from './pages.js'
import { computed, sourceTexts, textsOf } from './source-texts.js'

/** Flags of npm, Node and kubectl that messages recommend. */
const foreignFlags = [
  '--global',
  '--env-file',
  '--max-old-space-size',
  '--namespace',
  '--from-file',
]

const deployed = listFiles('deploy', (name) =>
  /^(alerts|grafana-dashboard|NOTES|_checks)\./.test(name),
)
const messages = [
  ...sourceTexts.flatMap(({ path, literals }) => literals.map((text) => ({ path, text }))),
  ...Object.entries(remedies).map(([id, remedy]) => ({
    path: id,
    text: render(remedy, computed).text,
  })),
  ...deployed.map((path) => ({ path, text: read(path).replaceAll('{{ $exec }}', 'metastore') })),
]

function expectAllToParse(texts: { path: string; text: string }[]): void {
  const commands = texts.flatMap(({ path, text }) =>
    commandsIn(text).map((command) => ({ path, command, rejection: rejectionOf(command) })),
  )
  expect(commands.length).toBeGreaterThan(50)
  expect(commands.filter(({ rejection }) => rejection !== undefined)).toEqual([])
}

test.each([
  ['"See what remains with `metastore snapshot list --verify`, and the log."', 'missing backup'],
  ['"See `snapshot list --verify`."', 'missing backup'],
  ['`run: metastore member add \x24{name}`', 'missing --peer-urls'],
  ['"use metastore snapshot " + "restore --from"', 'requires a value'],
  ['`run "metastore stauts"`', 'unknown command'],
  ['"  metastore status --verify"', 'unknown flag'],
  ['"Example: metastore --data-directory x"', 'unknown flag'],
  ['<p>Run <code>metastore topic create</code>.</p>', 'missing topic name'],
])('the command in %s is rejected: %s', (source, reason) => {
  const commands = textsOf('a.tsx', `print(${source})`).literals.flatMap(commandsIn)
  expect(commands.map(rejectionOf)).toEqual([expect.stringContaining(reason)])
})

test("the product's name is not taken for a command", () => {
  expect(commandsIn('Stop metastore and start etcd. This is not a metastore snapshot')).toEqual([])
})

test('every command in a message, an alert or the chart notes parses', () => {
  expectAllToParse(messages)
})

test('every flag that they name exists', () => {
  expect(unknownFlagsIn(`set --data-dir, --datadir or --${computed}user`)).toEqual(['--datadir'])

  // A literal that is only a flag is an argument for another program, or one that we reject.
  const unknown = messages
    .filter(({ text }) => text.includes(' '))
    .flatMap(({ path, text }) => unknownFlagsIn(text).map((flag) => ({ path, flag })))
  expect(unknown.filter(({ flag }) => !foreignFlags.includes(flag))).toEqual([])
})

test("every command in the manual's shell examples parses", () => {
  const examples = pages.flatMap((path) =>
    [...read(path).matchAll(/^ *```sh\n(.*?)^ *```/gms)].map(([, code]) => ({
      path,
      // For kubectl and helm, `metastore` is an object's name, unless it follows `--`.
      text: code.replaceAll('\\\n', '').replace(/\b(kubectl|helm) .*?( -- |$)/gm, ''),
    })),
  )
  expectAllToParse(examples)
})
