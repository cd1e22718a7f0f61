import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { atExit } from './at-exit.js'

const keptOutputLength = 1024 * 1024
const readyTimeoutMs = 30_000

/**
 * Runs its arguments next to a guard, which kills the process group when the test process closes
 * descriptor 3. That works even if the test process is killed and runs no exit handler.
 */
const guarded = '( (read -r _ <&3; kill -9 0) >/dev/null 2>&1 & ); exec "$@" 3<&-'

export interface ProcessOptions {
  readonly command: string
  readonly args: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  readonly cwd?: string
  /** `pipe` keeps stdin open for {@link StartedProcess.write}. By default, there is no input. */
  readonly stdin?: 'pipe'
  /** Gives the process its own group, which is killed with it. Set it for a shell or npm, whose commands outlive them. */
  readonly group?: boolean
  /** Text on stdout or stderr that signals readiness, once its line is complete. */
  readonly readyText: string
  /** Default: 30 s. */
  readonly readyTimeoutMs?: number
}

/** The exit code or terminating signal of a process. */
export interface ProcessEnd {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

function killGroup({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** Waits for the end of the output too, because a shell can exit while its command still shuts down. */
function killGroupAfterOutput(child: ChildProcess): void {
  const closed = [child.stdout, child.stderr].map((stream) => stream && once(stream, 'close'))
  void Promise.allSettled([once(child, 'exit'), ...closed]).then(() => killGroup(child))
}

/** Holds back an unfinished line until its newline or the end of the stream, because a program may write it in pieces. */
function readWholeLines(stream: Readable, take: (lines: string) => void): void {
  let unfinished = ''
  stream.setEncoding('utf8').on('data', (chunk: string) => {
    const end = chunk.lastIndexOf('\n') + 1
    if (end > 0) take(unfinished + chunk.slice(0, end))
    unfinished = end > 0 ? chunk.slice(end) : (unfinished + chunk).slice(-keptOutputLength)
  })
  stream.once('end', () => take(unfinished))
}

/**
 * A child process started by a test. It never outlives the test process. Use {@link kill} or
 * {@link stop} to terminate it earlier.
 */
export class StartedProcess implements AsyncDisposable {
  /** Resolves once the process has exited and its output is complete. */
  readonly ended: Promise<ProcessEnd>
  readonly #child: ChildProcess
  readonly #sendKill: () => void
  readonly #outputListeners = new Set<() => void>()
  #output = ''
  #end: ProcessEnd | undefined

  private constructor(options: ProcessOptions) {
    const { group = false } = options
    const guard = group ? ['/bin/sh', '-c', guarded, 'sh'] : []
    const [command = '', ...args] = [...guard, options.command, ...options.args]
    const child = spawn(command, args, {
      stdio: [options.stdin ?? 'ignore', 'pipe', 'pipe', ...(group ? ['pipe' as const] : [])],
      detached: group,
      env: { ...process.env, ...options.env },
      ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
    })
    this.#child = child
    this.#sendKill = group ? () => killGroup(child) : () => child.kill('SIGKILL')
    if (group) killGroupAfterOutput(child)
    const cancelAtExit = atExit(this.#sendKill)
    for (const stream of [child.stdout, child.stderr]) {
      if (stream !== null) readWholeLines(stream, (lines) => this.#keepOutput(lines))
    }
    this.ended = new Promise((resolve) => {
      const settle = (end: ProcessEnd) => {
        this.#end ??= end
        cancelAtExit()
        this.#tellListeners()
        resolve(this.#end)
      }
      child.once('error', (error) => {
        this.#keepOutput(`${error.message}\n`)
        settle({ code: null, signal: null })
      })
      child.once('close', (code, signal) => settle({ code, signal }))
    })
  }

  /**
   * Starts a process and waits until it prints `readyText`.
   * @throws Error with the output if the process exits first, or times out and is killed
   */
  static async start(options: ProcessOptions): Promise<StartedProcess> {
    const started = new StartedProcess(options)
    const ready = await started.#printed(
      options.readyText,
      options.readyTimeoutMs ?? readyTimeoutMs,
    )
    if (ready) return started
    await started.kill()
    const commandLine = [options.command, ...options.args].join(' ')
    throw new Error(`${commandLine}: not ready\n${started.output}`)
  }

  /** Runs a process that must exit within 30 s. */
  static async run(
    options: Omit<ProcessOptions, 'readyText'>,
  ): Promise<ProcessEnd & { readonly output: string }> {
    const started = new StartedProcess({ ...options, readyText: '' })
    const timer = setTimeout(() => void started.kill(), readyTimeoutMs)
    const end = await started.ended
    clearTimeout(timer)
    return { ...end, output: started.output }
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  get running(): boolean {
    return this.#end === undefined
  }

  /** The last 1 MiB of stdout and stderr, interleaved by whole lines. */
  get output(): string {
    return this.#output
  }

  /** Writes to stdin, which must be a pipe. */
  write(text: string): void {
    if (this.#child.stdin === null) throw new Error('the process was started without stdin')
    this.#child.stdin.write(text)
  }

  /** Sends SIGKILL. Idempotent. */
  async kill(): Promise<ProcessEnd> {
    if (this.running) this.#sendKill()
    return this.ended
  }

  /** Sends `signal`, then SIGKILL if the process has not exited after `timeoutMs`. */
  async stop(signal: NodeJS.Signals = 'SIGTERM', timeoutMs = 10_000): Promise<ProcessEnd> {
    if (this.running) this.#child.kill(signal)
    const timer = setTimeout(() => void this.kill(), timeoutMs)
    const end = await this.ended
    clearTimeout(timer)
    return end
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill()
  }

  #printed(text: string, timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const settle = (result: boolean) => {
        clearTimeout(timer)
        this.#outputListeners.delete(look)
        resolve(result)
      }
      const look = () => {
        if (this.#output.includes(text)) settle(true)
        else if (!this.running) settle(false)
      }
      const timer = setTimeout(() => settle(false), timeoutMs)
      this.#outputListeners.add(look)
      look()
    })
  }

  #keepOutput(chunk: string): void {
    this.#output = (this.#output + chunk).slice(-keptOutputLength)
    this.#tellListeners()
  }

  #tellListeners(): void {
    for (const listener of [...this.#outputListeners]) listener()
  }
}
