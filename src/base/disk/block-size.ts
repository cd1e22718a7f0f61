import { stat } from 'node:fs/promises'

/** The fields of `statfs` that describe blocks. */
export interface BlockStats {
  readonly type: number
  /** The preferred transfer size. */
  readonly bsize: number
  /** The unit of the block counts. Bun and Deno omit it, and Node 26.0 may. */
  readonly frsize?: number | undefined
}

/** Also the type of virtiofs. */
const fuseType = 0x65735546
const usualBlockBytes = 4096
const statTimeoutMs = 5000

/**
 * Finds the unit of a file system's block counts, which on virtiofs is 256 times smaller than
 * `bsize`. If the runtime omits it and it may differ, runs `stat -f` once per device. A member
 * measures its disks at startup, so no write waits for that.
 */
export class BlockSizes {
  readonly #byDevice = new Map<string, Promise<number>>()
  readonly #platform: NodeJS.Platform
  readonly #query: (directory: string) => Promise<string>

  constructor(platform: NodeJS.Platform, query = runStat) {
    this.#platform = platform
    this.#query = query
  }

  async of(directory: string, { type, bsize, frsize }: BlockStats): Promise<number> {
    if (frsize) return frsize
    const mayDiffer = this.#platform === 'linux' && (type === fuseType || bsize > usualBlockBytes)
    if (!mayDiffer) return bsize
    const device = `${(await stat(directory)).dev} ${type} ${bsize}`
    // Without an answer, err on the large side: a guess that is too small would reject writes.
    return this.#byDevice.getOrInsertComputed(device, () =>
      this.#query(directory).then(
        (text) => (/^[1-9]\d*\n?$/.test(text) ? Number(text) : bsize),
        () => bsize,
      ),
    )
  }
}

/** GNU coreutils and BusyBox both have this syntax. */
async function runStat(directory: string): Promise<string> {
  const { execFile } = await import('node:child_process')
  return new Promise((resolve, reject) => {
    const options = { timeout: statTimeoutMs, env: { ...process.env, PATH: searchPath() } }
    execFile('stat', ['-f', '-c', '%S', '--', directory], options, (error, output) =>
      error === null ? resolve(output) : reject(error),
    )
  })
}

/** A service may run with a minimal PATH, or none. */
function searchPath(): string {
  return ['/usr/bin', '/bin', process.env.PATH].filter(Boolean).join(':')
}
