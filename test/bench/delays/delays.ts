// Injects disk and network latency below the servers, so that it affects all of them alike.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { StartedProcess } from '../../support/started-process.js'

const flushMicroseconds = 2000
const oneWayMicroseconds = 500
/** Waits for the end of its input, so it also runs if the benchmark is killed. */
const cleanUp = `
  read -r line
  for path in "$0"/*.volume "$0"/*.image; do umount --lazy --no-canonicalize "$path"; done
  rm -rf "$0"
`

/** Slow volumes and links, which last until this object is disposed or the process exits. */
export class Delays implements AsyncDisposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'metastore-delays-'))
  readonly #processes: StartedProcess[] = []
  readonly #cleaner = spawn('sh', ['-c', cleanUp, this.#folder], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  readonly #cleaned = once(this.#cleaner, 'exit')

  /**
   * Mounts a block device whose flushes take 2 ms, and returns its path. The file system has no
   * journal, so that every fsync or O_DSYNC write is exactly one flush.
   */
  async volume(name: string): Promise<string> {
    const path = join(this.#folder, `${name}.volume`)
    const image = join(this.#folder, `${name}.image`)
    mkdirSync(path)
    writeFileSync(image, '')
    await this.#start('slow-flush', [image, flushMicroseconds])
    run('mkfs.ext4', '-qF', '-O', '^has_journal', '-E', 'nodiscard,lazy_itable_init=1', image)
    run('mount', '-o', 'loop,noinit_itable', image, path)
    return path
  }

  /** Forwards connections from `port` to `targetPort`, and adds 1 ms to each round trip. */
  link(port: number, targetPort: number): Promise<void> {
    return this.#start('slow-link', [port, targetPort, oneWayMicroseconds])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#cleaner.stdin.end()
    await this.#cleaned
    await Promise.all(this.#processes.map((each) => each.kill()))
  }

  async #start(name: string, args: readonly (string | number)[]): Promise<void> {
    const command = join(this.#folder, name)
    const source = fileURLToPath(new URL(`./${name}.c`, import.meta.url))
    if (!existsSync(command)) run('cc', '-O1', '-pthread', '-o', command, source)
    this.#processes.push(
      await StartedProcess.start({ command, args: args.map(String), readyText: 'ready' }),
    )
  }
}

/** Tries to create a volume, and returns the reason if this machine cannot. */
export async function delaysObstacle(): Promise<string | undefined> {
  try {
    await using delays = new Delays()
    await delays.volume('probe')
    return undefined
  } catch (error) {
    const cause = String(error).trim().split('\n').at(-1)
    return `needs root, cc, mkfs.ext4, loop devices and FUSE passthrough (Linux 6.9): ${cause}`
  }
}

function run(command: string, ...args: readonly string[]): void {
  execFileSync(command, args, { stdio: 'pipe' })
}
