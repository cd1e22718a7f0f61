import { type ChildProcess, spawn } from 'node:child_process'
import { constants } from 'node:os'
import { isatty } from 'node:tty'
import { quote } from '../../../base/encoding/quoting.js'
import { messageOf } from '../../../base/errors/errors.js'
import { sleep } from '../../../base/time/timers.js'
import { descendantsOf, isRunning, type ProcessStatus, statusOf } from './process-table.js'
import type { Environment, Program } from './supervisor.js'

/** A terminal sends these to every process of the foreground job. */
const terminalSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT', 'SIGWINCH', 'SIGBREAK']

const pollIntervalMs = 20

/** The exit code that a shell reports for a process killed by `signal`. */
export function exitCodeOf(signal: NodeJS.Signals): number {
  return 128 + (constants.signals[signal] ?? 0)
}

/** A child in this process's group, so that it keeps the terminal and job control works. */
export class ChildProgram implements Program {
  readonly exited: Promise<number>
  #child: ChildProcess | undefined
  #descendants: ProcessStatus[] = []

  constructor(
    [file = '', ...args]: readonly string[],
    environment: Environment,
    report: (message: string) => void,
  ) {
    this.exited = new Promise<number>((resolve, reject) => {
      const child = spawn(file, args, { env: Object.fromEntries(environment), stdio: 'inherit' })
      this.#child = child
      child.on('exit', (code, signal) => resolve(signal ? exitCodeOf(signal) : (code ?? 1)))
      child.on('error', (error) => {
        if (child.pid === undefined) reject(error)
        else report(`cannot signal the program: ${error.message}`)
      })
    }).catch((error: NodeJS.ErrnoException) => {
      const reasons: Record<string, string> = {
        ENOENT: 'command not found',
        EACCES: 'permission denied',
        E2BIG: 'the environment and arguments are too large',
      }
      report(`cannot run ${quote(file)}: ${reasons[error.code ?? ''] ?? messageOf(error)}`)
      return error.code === 'ENOENT' ? 127 : 126
    })
  }

  forward(signal: NodeJS.Signals): void {
    if (!terminalSignals.includes(signal) || !this.#isForeground()) this.signal(signal)
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#child?.pid !== undefined) this.#child.kill(signal)
  }

  async terminate(): Promise<void> {
    this.#findDescendants()
    this.signal('SIGTERM')
    await this.exited
    // A wrapper such as `sh -c` exits without stopping the service that it started.
    this.#findDescendants()
    this.#signalDescendants('SIGTERM')
    while (this.#descendants.some(isRunning)) await sleep(pollIntervalMs)
  }

  kill(): void {
    this.#findDescendants()
    this.signal('SIGKILL')
    this.#signalDescendants('SIGKILL')
  }

  /** Node does not tell who sent a signal, so in the foreground the terminal is assumed. */
  #isForeground(): boolean {
    if (process.platform !== 'linux') return [0, 1, 2].some(isatty)
    return [process.pid, this.#child?.pid ?? 0].every((pid) => statusOf(pid)?.isForeground)
  }

  /** Keeps those found earlier, because an orphan can no longer be traced to the program. */
  #findDescendants(): void {
    const known = this.#descendants.filter(isRunning)
    const roots = known.map(({ pid }) => pid)
    const child = this.#child
    if (child?.pid !== undefined && child.exitCode === null && child.signalCode === null) {
      roots.push(child.pid)
    }
    this.#descendants = [...known, ...descendantsOf(roots)]
  }

  #signalDescendants(signal: NodeJS.Signals): void {
    for (const { pid } of this.#descendants) {
      try {
        process.kill(pid, signal)
      } catch {
        // It has just exited, or belongs to another user and can only be waited for.
      }
    }
  }
}
