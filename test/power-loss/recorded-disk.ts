import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { basename, join, relative } from 'node:path'
import { promisify } from 'node:util'
import { atExit } from '../support/at-exit.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const run = promisify(execFile)

/** Stops ext4 from writing anything that was not synced: on a timer, or to protect a rename. */
const mountOptions = 'loop,commit=600,noauto_da_alloc,noinit_itable'
const canaryName = 'never-synced'

/** What a power loss at one moment leaves on the disk. */
interface Cut {
  readonly image: string
  readonly moment: string
  /** The value of {@link RecordedDisk.acknowledged} at that moment. */
  readonly acknowledged: number
}

/** A check failed on what a power loss left. */
export class PowerLossFailure extends Error {}

/**
 * An ext4 file system on a loop device. The image file holds only what the kernel has written to
 * the device, so a copy of it is the disk after a power loss. While a process that was started with
 * {@link environment} is about to sync a file, the image is copied.
 */
export class RecordedDisk implements AsyncDisposable {
  /** The mount point. */
  readonly path: string
  /** A folder in memory for everything else. */
  readonly scratch: string
  /** The number of operations that must survive from now on. The scenario raises it. */
  acknowledged = 0
  /** The number of syncs that the planted fault has removed. */
  skippedSyncs = 0
  readonly #skipped: RegExp | undefined
  readonly #server: Server
  readonly #cuts: Cut[] = []
  readonly #cancelAtExit: () => void
  #statFile: string | undefined
  #copiedWrites: string | undefined
  #copying: Promise<unknown> = Promise.resolve()
  #isRecording = false

  private constructor(scratch: string, skipped: RegExp | undefined) {
    this.scratch = scratch
    this.path = join(scratch, 'disk')
    this.#skipped = skipped
    this.#cancelAtExit = atExit(() => execFileSync('umount', ['--lazy', scratch]))
    this.#server = createServer((socket) => {
      // The process may be killed while it waits.
      socket.on('error', () => {})
      socket.once('data', async (path) => socket.end(await this.#beforeSync(String(path))))
    })
  }

  /** Syncs of the paths that match `skipped`, relative to the mount point, do nothing. */
  static async create(sizeMebibytes: number, skipped?: RegExp): Promise<RecordedDisk> {
    if (process.env.POWER_LOSS_NAMESPACE === undefined) {
      throw new Error('run this suite with "test/power-loss/run"')
    }
    const { path: scratch } = await temporaryFolder('power')
    await run('mount', ['-t', 'tmpfs', 'none', scratch])
    const disk = new RecordedDisk(scratch, skipped)
    const hook = ['-shared', '-fPIC', '-o', join(scratch, 'hook.so')]
    await run('cc', [...hook, join(import.meta.dirname, 'sync-hook.c')])
    await run('mkfs.ext4', ['-q', '-b', '4096', '-N', '512', disk.#image, `${sizeMebibytes}M`])
    mkdirSync(disk.path)
    await run('mount', ['-o', mountOptions, disk.#image, disk.path])
    const { stdout: device } = await run('findmnt', ['-n', '-o', 'SOURCE', disk.path])
    disk.#statFile = `/sys/block/${basename(device.trim())}/stat`
    await once(disk.#server.listen(join(scratch, 'hook.sock')), 'listening')
    return disk
  }

  get environment(): Record<string, string> {
    return {
      LD_PRELOAD: join(this.scratch, 'hook.so'),
      POWER_LOSS_MOUNT: this.path,
      POWER_LOSS_SOCKET: join(this.scratch, 'hook.sock'),
      // Otherwise, some versions of Node sync without the C library.
      UV_USE_IO_URING: '0',
    }
  }

  /** Makes everything on the disk durable, and records the power losses from now on. */
  async record(): Promise<void> {
    await this.#copying
    await run('sync', ['--file-system', this.path])
    this.#isRecording = true
  }

  /**
   * Mounts what each power loss left at {@link path}, newest first, and calls `check`. All
   * processes must have exited. Returns the number of power losses.
   * @throws PowerLossFailure at the first one that fails the check
   */
  async checkEach(check: (acknowledged: number) => Promise<void>): Promise<number> {
    await this.#copying
    const canary = join(this.path, canaryName)
    writeFileSync(canary, 'lost')
    await this.#cut('at the end')
    await run('umount', [this.path])
    const cuts = this.#cuts.splice(0)
    for (const [at, { image, moment, acknowledged }] of [...cuts.entries()].reverse()) {
      await run('mount', ['-o', 'loop', image, this.path])
      if (existsSync(canary) && readFileSync(canary).length > 0) {
        throw new Error('the copy of the disk has data that was never synced')
      }
      await check(acknowledged).catch((cause: Error) => {
        const which = `power loss ${at + 1} of ${cuts.length}, ${moment}`
        throw new PowerLossFailure(`${which}: ${cause.message}`, { cause })
      })
      await run('umount', ['--lazy', this.path])
      rmSync(image)
    }
    return cuts.length
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close()
    await this.#copying
    this.#cancelAtExit()
    await run('umount', ['--lazy', this.scratch])
  }

  get #image(): string {
    return join(this.scratch, 'disk.img')
  }

  async #beforeSync(path: string): Promise<string> {
    if (!this.#isRecording) return 's'
    const name = relative(this.path, path)
    this.#copying = this.#copying.then(() => this.#cut(`before the sync of /${name}`))
    await this.#copying
    if (this.#skipped?.test(name) !== true) return 's'
    this.skippedSyncs++
    return '-'
  }

  /** Copies the image again if the kernel wrote to it meanwhile, and not at all if it is unchanged. */
  async #cut(moment: string): Promise<void> {
    const isUnchanged = () => this.#writes() === this.#copiedWrites && this.#isIdle()
    if (isUnchanged()) this.#cuts.pop()
    const image = join(this.scratch, `cut-${this.#cuts.length}.img`)
    while (!isUnchanged()) {
      this.#copiedWrites = this.#writes()
      await run('cp', ['--sparse=always', this.#image, image])
    }
    this.#cuts.push({ image, moment, acknowledged: this.acknowledged })
  }

  /** The number of sectors written so far. */
  #writes(): string | undefined {
    return this.#statistics()[6]
  }

  #isIdle(): boolean {
    return this.#statistics()[8] === '0'
  }

  #statistics(): string[] {
    return readFileSync(this.#statFile ?? '', 'latin1')
      .trim()
      .split(/\s+/)
  }
}
