import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { codeBlocks, linkPackage } from './manual.js'

const pagePorts = /\b(?:[123]23(?:79|80)|8080)\b/g
/** Read-only commands that show a state which takes a moment to arrive. Others run once. */
const repeatable = /^(?:curl|metastore status)\b/

const withoutTimes = (text: string) => text.replace(/\d{4}-\d\d-\d\dT\S+Z/g, 'TIME')

/** One Bash session, as the reader has. Its background jobs die with it. */
async function openShell(cwd: string) {
  const bash = await StartedProcess.start({
    command: 'bash',
    args: [],
    cwd,
    env: { no_proxy: '127.0.0.1', npm_config_update_notifier: 'false' },
    stdin: 'pipe',
    readyText: '',
  })
  bash.write("exec 2>&1; trap 'kill -9 $(jobs -pr); wait' EXIT\n")
  return {
    output: () => bash.output,
    async run(command: string) {
      const start = bash.output.length
      bash.write(`{ ${command}\n} </dev/null; echo "[exit $?]"\n`)
      const result = () => /^(.*)\[exit (\d+)\]\n/s.exec(bash.output.slice(start))
      await waitFor(command, () => result() !== null)
      const [, output, code] = result() ?? []
      return { output, code: Number(code) }
    },
    async [Symbol.asyncDispose]() {
      await bash.stop()
    },
  }
}

async function runLine(shell, line: string) {
  const [command, expected = ''] = line.split(/ +# => /)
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
  const blocks = await codeBlocks('docs/tutorial.md')
  const named = [...new Set(blocks.flatMap(({ code }) => code.match(pagePorts) ?? []))]
  const free = await freePorts(named.length)
  return blocks.map(({ language, code }) => ({
    language,
    code: code.replace(pagePorts, (port) => `${free[named.indexOf(port)]}`),
  }))
}

test('the tutorial works as written, from an empty directory to the rollback', async () => {
  await using folder = await temporaryFolder('tutorial')
  await using shell = await openShell(folder.path)
  const project = join(folder.path, 'shop')

  for (const { language, code } of await blocksOnFreePorts()) {
    if (language === 'text') {
      expect(withoutTimes(shell.output())).toContain(withoutTimes(code))
      continue
    }
    const file = /^(?:#|\/\/) (\w+\.\w+)\n/.exec(code)?.[1]
    if (file !== undefined) {
      await writeFile(join(project, file), code)
      continue
    }
    for (const line of code.trimEnd().split('\n')) {
      if (line.startsWith('npm install ')) await linkPackage(project)
      else await runLine(shell, line)
    }
  }

  expect(shell.output()).toContain('Rolled back')
  expect(await shell.run('jobs -pr')).toEqual({ output: '', code: 0 })
})
