import { StartedProcess } from './started-process.js'
import { waitFor } from './wait-for.js'

export interface Shell {
  readonly command: string
  readonly args: readonly string[]
  /** Makes the shell kill its jobs when it exits. */
  readonly setup: string
}

export const bash: Shell = {
  command: 'bash',
  args: [],
  setup: "trap 'kill -9 $(jobs -pr); wait' EXIT",
}

export type ShellSession = Awaited<ReturnType<typeof openShell>>

/** One shell session, as the reader of a page has. Its background jobs die with it. */
export async function openShell({ command, args, setup }: Shell, cwd: string) {
  const shell = await StartedProcess.start({
    command,
    args,
    cwd,
    env: { no_proxy: '127.0.0.1', npm_config_update_notifier: 'false' },
    stdin: 'pipe',
    readyText: '',
  })
  shell.write(`exec 2>&1; ${setup}\n`)
  return {
    output: () => shell.output,
    async run(line: string, timeoutMs?: number) {
      const start = shell.output.length
      shell.write(`{ ${line}\n} </dev/null; echo "[exit $?]"\n`)
      const result = () => /^(.*)\[exit (\d+)\]\n/s.exec(shell.output.slice(start))
      await waitFor(line, () => result() !== null, timeoutMs).catch((error) => {
        throw new Error(`${error.message}\n${shell.output.slice(start).slice(-2000)}`)
      })
      const [, output = '', code] = result() ?? []
      return { output, code: Number(code) }
    },
    async [Symbol.asyncDispose]() {
      await shell.stop('SIGHUP')
    },
  }
}
