import { readFileSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { bash, openShell, zsh } from './shell-session.js'
import { StartedProcess } from './started-process.js'
import { waitFor } from './wait-for.js'

/** Starts a job that only SIGKILL stops, and whose parent is not the shell. */
const startJob = `sh -c 'trap "" HUP INT TERM; tail -f /dev/null >/dev/null 2>&1 & echo "job $!"'`

const jobIn = (output: string) => Number(/job (\d+)/.exec(output)[1])

function isRunning(pid: number) {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return false
  }
}

const exitOf = (pid: number) => waitFor(`process ${pid} to exit`, () => !isRunning(pid))

describe.each([bash, zsh])('a session of $command', (kind) => {
  test('kills its jobs when it is disposed of during a command', async () => {
    const shell = await openShell(kind, '/')
    const job = jobIn((await shell.run(startJob)).output)
    const failure = shell.run('echo started; tail -f /dev/null').catch(String)
    await waitFor('the command', () => shell.output().includes('started'))
    expect(isRunning(job)).toBe(true)
    await shell[Symbol.asyncDispose]()
    await exitOf(job)
    expect(await failure).toContain('the shell exited')
  })

  test('kills its jobs if the test finishes without disposing of it, as on a timeout', async () => {
    // These hooks run in reverse order.
    onTestFinished(() => exitOf(job))
    const shell = await openShell(kind, '/')
    const job = jobIn((await shell.run(startJob)).output)
    expect(isRunning(job)).toBe(true)
  })
})

test('a process group that exits returns its result and leaves no job', async () => {
  const args = ['-c', `${startJob}; { echo last; } & exit 3`]
  const { code, output } = await StartedProcess.run({ command: 'sh', args, group: true })
  expect(code).toBe(3)
  expect(output).toContain('last')
  await exitOf(jobIn(output))
})

test('a process group dies with a test process that is killed', async () => {
  const options = { command: 'sh', args: ['-c', `${startJob}; tail -f /dev/null`], group: true }
  const program = `
    import { StartedProcess } from '${new URL('started-process.ts', import.meta.url)}'
    const shell = await StartedProcess.start({ ...${JSON.stringify(options)}, readyText: 'job' })
    console.log(shell.output, 'started')`
  await using owner = await StartedProcess.start({
    command: process.execPath,
    args: ['--import', 'tsx', '--input-type=module', '--eval', program],
    readyText: 'started\n',
  })
  const job = jobIn(owner.output)
  expect(isRunning(job)).toBe(true)
  await owner.kill()
  await exitOf(job)
})
