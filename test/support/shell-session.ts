import { onTestFinished } from 'vitest'
import { StartedProcess } from './started-process.js'
import { waitFor } from './wait-for.js'

export interface Shell {
  readonly command: string
  readonly args: readonly string[]
}

export const bash: Shell = { command: 'bash', args: [] }

/** Interactive, but without the line editor, and without job control, whose jobs leave the process group. */
export const zsh: Shell = {
  command: 'zsh',
  args: ['-f', '-i', '-s', '--no-zle', '--no-monitor', '--no-bg-nice', '--no-prompt-cr'],
}

export type ShellSession = Awaited<ReturnType<typeof openShell>>

/** One shell session, as the reader of a page has. It and its jobs die with the test at the latest. */
export async function openShell({ command, args }: Shell, cwd: string) {
  const shell = await StartedProcess.start({
    command,
    args,
    cwd,
    env: { no_proxy: '127.0.0.1', npm_config_update_notifier: 'false' },
    stdin: 'pipe',
    group: true,
    readyText: '',
  })
  // A test that times out is abandoned before it disposes of anything.
  onTestFinished(async () => void (await shell.kill()))
  shell.write('exec 2>&1; PS1= PS2=\n')
  return {
    output: () => shell.output,
    async run(line: string, timeoutMs?: number) {
      const start = shell.output.length
      shell.write(`{ ${line}\n} </dev/null; echo "[exit $?]"\n`)
      const result = () => /^(.*)\[exit (\d+)\]\n/s.exec(shell.output.slice(start))
      const isDone = () => {
        if (result() === null && !shell.running) throw new Error(`the shell exited during: ${line}`)
        return result() !== null
      }
      await waitFor(line, isDone, timeoutMs).catch((error) => {
        throw new Error(`${error.message}\n${shell.output.slice(start).slice(-2000)}`)
      })
      const [, output = '', code] = result() ?? []
      return { output, code: Number(code) }
    },
    async [Symbol.asyncDispose]() {
      await shell.kill()
    },
  }
}
