import { restoreSeed } from '../../../src/member/backup/restore-seed.js'
import type { ArchiveSeed } from '../../../src/member/environment.js'
import { copyOf, type SimulatedBucket } from '../world/bucket.js'
import type { World } from '../world/environment.js'
import { restoreOnto } from './restored-disk.js'

/** Runs the restores of `--restore-if-empty` between steps, because they use the real disk. */
export class SeedRestores {
  onRestored: (seed: ArchiveSeed) => void = () => {}
  readonly #queued: ((
    bucket: SimulatedBucket,
    below: (bound: number) => number,
  ) => Promise<void>)[] = []

  readonly restoreArchive: World['restoreArchive'] = (disk, process, options) =>
    new Promise((resolve, reject) => {
      this.#queued.push(async (bucket, below) => {
        if (!process.alive) return
        await restoreOnto(disk, below, (dataDirectory) => {
          const configuration = { ...options.configuration, dataDirectory }
          return restoreSeed({ ...options, configuration, target: copyOf(bucket.objects) })
        }).then((restored) => {
          this.onRestored(restored)
          process.run(() => resolve(restored))
        }, reject)
      })
    })

  async run(bucket: SimulatedBucket, below: (bound: number) => number): Promise<void> {
    for (const restore of this.#queued.splice(0)) await restore(bucket, below)
  }
}
