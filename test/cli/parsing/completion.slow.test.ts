import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { commandTree } from '../../../src/cli/parsing/command-line.js'
import { allCommands } from '../../../src/cli/parsing/command-tree.js'
import { formatNames } from '../../../src/transfer/import-formats.js'
import { invoke } from '../../member/configuration/invoke.js'

const script = invoke({ words: ['completion', 'bash'] }).text

/** Calls the completion function as bash does for Tab at the end of the line. */
function complete(typed) {
  const words = `metastore ${typed}`.match(/"[^"]*"|[=:]|[^\s=:]+|(?<= )$/g)
  const input = `${script}
    compopt() { echo FILES; }
    COMP_LINE=$1 COMP_POINT=\${#1} current=$2
    shift 2
    COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
    _metastore metastore "$current"
    echo "\${COMPREPLY[*]}"`
  const args = ['-s', '--', `metastore ${typed}`, words.at(-1).replace(/^[=:]$/, ''), ...words]
  return execFileSync('bash', args, { input, encoding: 'utf8' }).trim()
}

test.each([
  ['h', 'history healthcheck help'],
  ['snapshot ', 'save status restore list delete'],
  ['topic --partitions 3 cr', 'create'],
  ['--endpoints http://a:2379 --user get st', 'status'],
  ['--name a st', ''],
  ['--data-d', '--data-dir'],
  ['--snapshot-cou', ''],
  ['topic read t --f', '--from --follow'],
  ['put "a b" --rea', '--reason'],
  ['put k -- --rea', ''],
  ['mv a b --ex', '--except --exact'],
  ['get ', ''],
  ['get topic ', ''],
  ['--engine ', 'memory level'],
  ['--engine=', 'memory level'],
  ['--log-format=c', 'console'],
  ['--ui=', 'true false'],
  ['export p --format nested-', 'nested-json nested-yaml'],
  ['import f --format ', Object.keys(formatNames).join(' ')],
  ['top --sort h', 'history'],
  ['snapshot restore f --data', '--data-dir'],
  ['snapshot restore f --engine m', 'memory'],
  ['--config-file ', 'FILES'],
  ['get k --cacert=c', 'FILES'],
  ['import --prefix p ', 'FILES'],
  ['import --prefix ', ''],
  ['snapshot save ', 'FILES'],
  ['snapshot save f ', ''],
  ['help s', 'status schema snapshot serve'],
  ['help topic del', 'delete'],
  ['completion ', 'bash zsh'],
])('bash completes "metastore %s" with "%s"', (typed, expected) => {
  expect(complete(typed)).toBe(expected)
})

test('bash completes every flag in the help of every command', () => {
  for (const command of allCommands(commandTree())) {
    const path = [command.parent?.name(), command.name()].filter((name) => name !== 'metastore')
    if (command.name() === 'help') continue
    const flags = command.helpInformation().match(/(?<=^ {2}(-\w, )?)--[\w-]+/gm)
    expect(complete(`${path.join(' ')} --`).split(' ')).toEqual(expect.arrayContaining(flags))
  }
})
