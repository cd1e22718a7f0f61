import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Guard } from './guard.js'

const killAfterMs = 10_000

export interface MemberProcessOptions {
  /** The script for Node to run. */
  readonly program: string
  readonly args: readonly string[]
  readonly guard: Guard
  /** Takes each line that the member writes. */
  readonly onLine: (line: string) => void
}

/** How a process ended: the signal that killed it, or its exit code. */
export interface ProcessEnd {
  readonly signal: string | undefined
  readonly code: number
}

/** One member in a process of its own. */
export class MemberProcess {
  readonly pid: number
  /** Resolves when it has ended and all that it wrote is read. */
  readonly ended: Promise<ProcessEnd>
  readonly #child: ChildProcess

  constructor({ program, args, guard, onLine }: MemberProcessOptions) {
    this.#child = spawn(process.execPath, [program, ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
      // Its own process group, so that Ctrl-C reaches it once, from here. On Windows a detached
      // process would get its own console instead.
      detached: process.platform !== 'win32',
    })
    this.pid = this.#child.pid ?? 0
    if (this.pid !== 0) guard.noteStart(this.pid)
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      if (stream !== null) createInterface({ input: stream }).on('line', onLine)
    }
    this.ended = new Promise((resolve) => {
      this.#child.once('error', (error) => {
        onLine(error.message)
        resolve({ signal: undefined, code: 1 })
      })
      this.#child.once('exit', () => guard.noteEnd(this.pid))
      this.#child.once('close', (code, signal) => {
        resolve({ signal: signal ?? undefined, code: code ?? 0 })
      })
    })
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }

  /** Asks it to end, and kills it where it does not. Idempotent. */
  async stop(): Promise<void> {
    this.#child.kill('SIGTERM')
    const timer = setTimeout(() => this.kill(), killAfterMs)
    await this.ended
    clearTimeout(timer)
  }
}
