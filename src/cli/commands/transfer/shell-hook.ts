import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { messageOf } from '../../../base/errors/errors.js'
import { type Clock, pause } from '../../../base/time/clock.js'

const hookTimeoutMs = 30_000
/** Names the file for the command. Neither its name nor its content is ever part of the command. */
export const fileVariable = 'METASTORE_FILE'

const maxOutputLength = 8192
/** A process that a check left in the background can hold its pipes open forever. */
const outputWaitMs = 200

export interface HookOptions {
  readonly name: 'check' | 'reload' | 'ready' | 'exec'
  readonly command: string
  readonly env: NodeJS.ProcessEnv
  readonly clock: Clock
  /** The command's standard input, which it need not read. */
  readonly input?: string
}

/** A command that ran and failed, with the end of what it printed. */
export class HookError extends Error {
  readonly output: string
  readonly exitCode: number | undefined

  constructor(message: string, output: string, exitCode?: number) {
    super(message)
    this.output = output
    this.exitCode = exitCode
  }
}

/**
 * Runs the command of a flag in the shell. The timeout and the signal kill its process group.
 * @throws HookError
 */
export async function runHook(
  { name, command, env, clock, input }: HookOptions,
  file: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) throw new HookError(`--${name} was interrupted`, '')
  // A reload may start a daemon, which a pipe to this process would break when this process exits.
  const sink = name === 'reload' || name === 'exec' ? 2 : 'pipe'
  const child = spawn(command, {
    shell: true,
    detached: process.platform !== 'win32',
    stdio: [input === undefined ? 'ignore' : 'pipe', sink, sink],
    env: { ...env, [fileVariable]: file },
  })
  child.stdin?.on('error', () => {}).end(input)
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding('utf8').on('data', (text: string) => {
      output = (output + text).slice(-maxOutputLength)
    })
  }
  const closed = new AbortController()
  child.once('close', () => closed.abort())
  let problem: string | undefined
  const stop = (reason: string) => {
    problem ??= reason
    killGroup(child)
  }
  const interrupt = () => stop('was interrupted')
  signal.addEventListener('abort', interrupt)
  const timer = clock.schedule(hookTimeoutMs, () =>
    stop(`timed out after ${hookTimeoutMs / 1000} s`),
  )
  try {
    const [code, killedBy] = await once(child, 'exit')
    if (code !== 0) problem ??= killedBy ? `was killed by ${killedBy}` : `exited with code ${code}`
  } catch (error) {
    problem = `did not start: ${messageOf(error)}`
  }
  timer.cancel()
  signal.removeEventListener('abort', interrupt)
  if (problem !== undefined) await pause(clock, outputWaitMs, closed.signal)
  child.stdin?.destroy()
  child.stdout?.destroy()
  child.stderr?.destroy()
  if (problem === undefined) return
  throw new HookError(`--${name} ${problem}`, output.trimEnd(), child.exitCode ?? undefined)
}

function killGroup(child: ChildProcess): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL')
  } catch {
    // Windows has no process groups.
    child.kill('SIGKILL')
  }
}
