import { type ChildProcess, spawnSync } from 'node:child_process'
import { constants } from 'node:os'
import { isatty } from 'node:tty'
import { spawn } from 'cross-spawn'
import { quote } from '../../../base/encoding/quoting.js'
import { messageOf } from '../../../base/errors/errors.js'
import { sleep } from '../../../base/time/timers.js'
import { type Environment, type Program, stopRequests } from '../../../settings/index.js'
import { isForeground, listProcesses } from './process-table.js'
import { ProcessTree } from './process-tree.js'

/** A terminal sends these to every process of the foreground job. */
const terminalSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT', 'SIGWINCH', 'SIGBREAK']

const pollIntervalMs = 50

/** PID 1 adopts every orphan, and when it exits, the kernel kills them without warning. */
const isInit = process.pid === 1

/** The exit code that a shell reports for a process killed by `signal`. */
export function exitCodeOf(signal: NodeJS.Signals): number {
  return 128 + (constants.signals[signal] ?? 0)
}

/** A child in this process's group, so that it keeps the terminal and job control works. */
export class ChildProgram implements Program {
  readonly exited: Promise<number>
  #child: ChildProcess | undefined
  /** PID 1 is also the parent of what an entrypoint script started before it ran this command. */
  readonly #descendants = new ProcessTree(listProcesses, isInit ? listProcesses() : [])
  readonly #sent = new Set<NodeJS.Signals>()
  readonly #terminatedPids = new Set<number>()

  constructor(
    [file = '', ...args]: readonly string[],
    environment: Environment,
    report: (message: string) => void,
  ) {
    this.exited = new Promise<number>((resolve, reject) => {
      const child = spawn(file, args, { env: Object.fromEntries(environment), stdio: 'inherit' })
      this.#child = child
      child.on('exit', (code, signal) => resolve(signal ? exitCodeOf(signal) : (code ?? 1)))
      child.on('error', (error: NodeJS.ErrnoException) => {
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

  get hasStarted(): boolean {
    return this.#child?.pid !== undefined
  }

  get hasOrphans(): boolean {
    const wasStopped = [...this.#sent].some(
      (signal) => stopRequests.includes(signal) || signal === this.#child?.signalCode,
    )
    return (wasStopped || isInit) && this.#findDescendants().length > 0
  }

  forward(signal: NodeJS.Signals): void {
    if (!terminalSignals.includes(signal) || !this.#isForeground()) this.signal(signal)
  }

  signal(signal: NodeJS.Signals): void {
    // Any signal can kill a wrapper, after which its children cannot be found.
    const orphans = this.#findDescendants()
    const pid = this.#runningPid()
    this.#sent.add(signal)
    if (pid === undefined) signalAll(orphans, signal)
    else if (process.platform !== 'win32') this.#child?.kill(signal)
    else {
      // Windows has no signals, and killing the cmd.exe behind npm.cmd would leave the service.
      const taskkill = `${process.env.SystemRoot}\\System32\\taskkill.exe`
      if (spawnSync(taskkill, ['/pid', `${pid}`, '/t', '/f']).status !== 0) this.#child?.kill()
    }
  }

  /**
   * Signals each process once, and only after its parent has exited. A wrapper such as `sh -c`
   * leaves its service behind, whereas a server stops its workers in its own order.
   */
  async terminate(): Promise<void> {
    if (this.#runningPid() !== undefined) this.signal('SIGTERM')
    await this.exited
    for (let pids = this.#findDescendants(); pids.length > 0; pids = this.#findDescendants()) {
      this.#terminateOnce(pids)
      await sleep(pollIntervalMs)
    }
  }

  get hasUnsignaled(): boolean {
    this.#findDescendants()
    return this.#descendants.pids.some((pid) => !this.#terminatedPids.has(pid))
  }

  terminateDescendants(): void {
    this.#terminateOnce(this.#descendants.pids)
  }

  kill(): void {
    this.signal('SIGKILL')
    signalAll(this.#descendants.pids, 'SIGKILL')
  }

  #terminateOnce(pids: readonly number[]): void {
    const fresh = pids.filter((pid) => !this.#terminatedPids.has(pid))
    for (const pid of fresh) this.#terminatedPids.add(pid)
    signalAll(fresh, this.#sent.has('SIGKILL') ? 'SIGKILL' : 'SIGTERM')
  }

  /** Node does not tell who sent a signal, so in the foreground the terminal is assumed. */
  #isForeground(): boolean {
    if (process.platform !== 'linux') return [0, 1, 2].some(isatty)
    return [process.pid, this.#runningPid() ?? process.pid].every(isForeground)
  }

  #runningPid(): number | undefined {
    const child = this.#child
    return child?.exitCode === null && child.signalCode === null ? child.pid : undefined
  }

  /** Returns the topmost ones. */
  #findDescendants(): number[] {
    return this.#descendants.update(this.#runningPid() ?? (isInit ? process.pid : undefined))
  }
}

function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal)
    } catch {
      // It has just exited, or belongs to another user and can only be waited for.
    }
  }
}
