import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { temporaryFolder } from '../../support/temporary-folder.js'
import type { LoadJob, LoadResult } from './job.js'

let program: Promise<string> | undefined

/** Every job starts a new worker, and a bundle starts five times faster than the sources. */
async function bundleWorker(): Promise<string> {
  const outfile = join((await temporaryFolder('load-worker')).path, 'worker.cjs')
  const entryPoints = [fileURLToPath(new URL('./worker.ts', import.meta.url))]
  await build({ entryPoints, outfile, bundle: true, platform: 'node', target: 'node26' })
  return outfile
}

const longestJobMs = 3_600_000

export interface ProcessResult extends LoadResult {
  /**
   * The worker's event-loop utilization. A value near 1 means that the worker was the bottleneck.
   */
  readonly busyShare: number
}

/**
 * A worker process that runs one job. It exits when the job finishes, when its parent exits, or
 * after an hour.
 */
export class LoadProcess {
  /** Rejects if the worker fails or exits without a result. */
  readonly result: Promise<ProcessResult>
  readonly #child: ChildProcess

  private constructor(child: ChildProcess, result: Promise<ProcessResult>) {
    this.#child = child
    this.result = result
    this.result.catch(() => undefined)
  }

  /** Resolves once the worker is ready for its job. */
  static async start(): Promise<LoadProcess> {
    program ??= bundleWorker()
    const child = fork(await program, {
      execArgv: ['--max-semi-space-size=32'],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
    const ended = new Promise<never>((_resolve, reject) => {
      child.once('exit', (code, signal) =>
        reject(new Error(`the load generator exited (${signal ?? code}) without a result`)),
      )
    })
    await Promise.race([once(child, 'message'), ended])
    const result = once(child, 'message').then(([message]) => resultOf(message))
    return new LoadProcess(child, endWith(child, Promise.race([result, ended])))
  }

  run(port: number, job: LoadJob): void {
    this.#child.send({ port, job })
  }

  /** Stops an open loop and waits for its result. */
  async stop(): Promise<ProcessResult> {
    this.#child.send('stop')
    return this.result
  }

  /** Kills the worker. */
  close(): void {
    this.#child.kill('SIGKILL')
  }
}

function resultOf(message: ProcessResult | { readonly failure: string }): ProcessResult {
  if ('failure' in message) throw new Error(`the load generator failed: ${message.failure}`)
  return message
}

async function endWith(
  child: ChildProcess,
  result: Promise<ProcessResult>,
): Promise<ProcessResult> {
  const timer = setTimeout(() => child.kill('SIGKILL'), longestJobMs)
  try {
    return await result
  } finally {
    clearTimeout(timer)
    child.kill('SIGKILL')
  }
}
