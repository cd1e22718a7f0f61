// Injects disk and network latency below the servers, so that it affects all of them alike.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { StartedProcess } from '../../support/started-process.js'
import { waitFor } from '../../support/wait-for.js'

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
  readonly #links: StartedProcess[] = []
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
  async link(port: number, targetPort: number): Promise<void> {
    this.#links.push(await this.#start('slow-link', [port, targetPort, oneWayMicroseconds]))
  }

  /** Puts a link at a member's advertised URL. Returns the flag that makes it listen behind the link. */
  async peerLink(peerUrl: string): Promise<string> {
    const { protocol, port } = new URL(peerUrl)
    const targetPort = await freePort()
    await this.link(Number(port), targetPort)
    return `--listen-peer-urls=${protocol}//127.0.0.1:${targetPort}`
  }

  /** Changes what the existing links add to each round trip. Their connections stay open. */
  async setRoundTrip(ms: number): Promise<void> {
    const line = `${Math.round((ms * 1000) / 2)}\n`
    for (const link of this.#links) link.write(line)
    await waitFor('all links have the new delay', () =>
      this.#links.every(({ output }) => output.endsWith(`delay ${line}`)),
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#cleaner.stdin.end()
    await this.#cleaned
    await Promise.all(this.#processes.map((each) => each.kill()))
  }

  async #start(name: string, args: readonly (string | number)[]): Promise<StartedProcess> {
    const command = join(this.#folder, name)
    const source = fileURLToPath(new URL(`./${name}.c`, import.meta.url))
    if (!existsSync(command)) run('cc', '-O1', '-pthread', '-o', command, source)
    const started = await StartedProcess.start({
      command,
      args: args.map(String),
      stdin: 'pipe',
      readyText: 'ready',
    })
    this.#processes.push(started)
    return started
  }
}

/** Tries to create a volume, and returns the reason if this machine cannot. */
export function delaysObstacle(): Promise<string | undefined> {
  const needs = 'root, cc, mkfs.ext4, loop devices and FUSE passthrough (Linux 6.9)'
  return obstacleTo((delays) => delays.volume('probe'), needs)
}

/** Like {@link delaysObstacle}, for links alone, which do not need root. */
export function linksObstacle(): Promise<string | undefined> {
  return obstacleTo(async (delays) => delays.link(await freePort(), await freePort()), 'cc')
}

async function obstacleTo(
  probe: (delays: Delays) => Promise<unknown>,
  needs: string,
): Promise<string | undefined> {
  try {
    await using delays = new Delays()
    await probe(delays)
    return undefined
  } catch (error) {
    return `needs ${needs}: ${String(error).trim().split('\n').at(-1)}`
  }
}

function run(command: string, ...args: readonly string[]): void {
  execFileSync(command, args, { stdio: 'pipe' })
}
