import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { bash, openShell, zsh } from '../../support/shell-session.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { codeBlocks, linkPackage, shellCommands } from './manual.js'

const pagePorts = /\b(?:[123]23(?:79|80)|8080)\b/g
/** Read-only commands that show a state which takes a moment to arrive. Others run once. */
const repeatable = /^(?:curl|metastore status)\b/

const withoutTimes = (text: string) => text.replace(/\d{4}-\d\d-\d\dT\S+Z/g, 'TIME')

async function runCommand(shell, command: string, expected = '') {
  const result = {
    output: expect.stringContaining(expected),
    code: expected === 'unreachable' ? 1 : 0,
  }
  const run = () => shell.run(command)
  if (repeatable.test(command)) {
    await expect.poll(run, { message: command, timeout: 20_000 }).toEqual(result)
  } else expect(await run(), command).toEqual(result)
}

async function blocksOnFreePorts() {
  const blocks = await codeBlocks('docs/guides/tutorial.md')
  const named = [...new Set(blocks.flatMap(({ code }) => code.match(pagePorts) ?? []))]
  const free = await freePorts(named.length)
  return blocks.map(({ code, ...block }) => ({
    ...block,
    code: code.replace(pagePorts, (port) => `${free[named.indexOf(port)]}`),
  }))
}

test.each([bash, zsh])('the tutorial works as written in $command', async (kind) => {
  await using folder = await temporaryFolder('tutorial')
  await using shell = await openShell(kind, folder.path)
  const project = join(folder.path, 'shop')

  for (const { language, code, outputs } of await blocksOnFreePorts()) {
    if (language === 'text') {
      expect(withoutTimes(shell.output())).toContain(withoutTimes(code))
      continue
    }
    const file = /^\/\/ (\w+\.\w+)\n/.exec(code)?.[1]
    if (file !== undefined) {
      await writeFile(join(project, file), code)
      continue
    }
    for (const { command, expected } of shellCommands(code, outputs)) {
      if (command.startsWith('npm install ')) await linkPackage(project)
      else await runCommand(shell, command, expected)
    }
  }

  expect(shell.output()).toContain('Rolled back')
  expect(await shell.run('jobs -pr')).toEqual({ output: '', code: 0 })
})
