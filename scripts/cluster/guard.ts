import { spawn } from 'node:child_process'
import type { Writable } from 'node:stream'
import { fileURLToPath } from 'node:url'

const program = fileURLToPath(new URL('./guard-process.mjs', import.meta.url))

/**
 * A process that outlives this one and cleans up after it, so that no member is orphaned. It is
 * detached because a closing terminal kills every process in its session.
 */
export class Guard {
  readonly #input: Writable
  readonly #ended: Promise<void>

  /** `folder` is deleted on exit. */
  constructor(folder: string | undefined) {
    const child = spawn(process.execPath, folder === undefined ? [program] : [program, folder], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
      windowsHide: true,
    })
    this.#input = child.stdin
    this.#input.on('error', () => {})
    this.#ended = new Promise((resolve) => {
      child.once('error', () => resolve())
      child.once('exit', () => resolve())
    })
  }

  noteStart(pid: number): void {
    this.#input.write(`started ${pid}\n`)
  }

  /** A process that has exited must not be killed: its PID may be reused. */
  noteEnd(pid: number): void {
    this.#input.write(`ended ${pid}\n`)
  }

  /** Resolves when the folder is deleted. */
  close(): Promise<void> {
    this.#input.end()
    return this.#ended
  }
}
