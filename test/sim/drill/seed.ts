import { restoreSeed } from '../../../src/member/backup/restore-seed.js'
import type { ArchiveSeed } from '../../../src/member/environment.js'
import { copyOf, type SimulatedBucket } from '../world/bucket.js'
import type { MachineDisk, World } from '../world/environment.js'
import type { SimulatedProcess } from '../world/process.js'
import { restoreOnto } from './restored-disk.js'

type Below = (bound: number) => number

/** Runs the restores that seed a cluster between steps, because they use the real disk. */
export class SeedRestores {
  onRestored: (seed: ArchiveSeed) => void = () => {}
  onImport: World['importEtcdData'] = async () => false
  readonly #queued: ((bucket: SimulatedBucket, below: Below) => Promise<void>)[] = []

  readonly importEtcdData: World['importEtcdData'] = (...given) => this.onImport(...given)

  readonly restoreArchive: World['restoreArchive'] = (disk, process, options) =>
    this.queue(disk, process, async (dataDirectory, bucket) => {
      const configuration = { ...options.configuration, dataDirectory }
      const target = copyOf(bucket.objects)
      const restored = await restoreSeed({ ...options, configuration, target })
      this.onRestored(restored)
      return restored
    })

  queue<T>(
    disk: MachineDisk,
    process: SimulatedProcess,
    restore: (dataDirectory: string, bucket: SimulatedBucket) => Promise<T>,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#queued.push(async (bucket, below) => {
        if (!process.alive) return
        await restoreOnto(disk, below, (dataDirectory) => restore(dataDirectory, bucket)).then(
          (restored) => process.run(() => resolve(restored)),
          reject,
        )
      })
    })
  }

  async run(bucket: SimulatedBucket, below: Below): Promise<void> {
    for (const restore of this.#queued.splice(0)) await restore(bucket, below)
  }
}
