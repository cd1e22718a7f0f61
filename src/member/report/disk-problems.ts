import { Job } from '../../base/async/jobs.js'
import type { DiskGuard } from '../../base/disk/disk-guard.js'
import { setAsideRemedy } from '../../domain/problems/kinds/resource.js'
import { type Problem, problem } from '../../domain/problems/kinds.js'
import { DataCopies } from '../data-directory/data-copies.js'
import type { DirectoryLocation } from '../data-directory/location.js'
import type { Startup } from '../startup.js'
import { mebibytes } from './local-problems.js'

/** Less is not worth an operator's time. */
const minSetAsideBytes = 2 ** 20

/** Reports the disks that lack space, and any set-aside data on them. Names no path, because every user may read the status. */
export class DiskProblems {
  readonly #name: string
  readonly #disks: readonly DiskGuard[]
  /** By disk. Measured only while one has a problem. */
  #setAsideBytes: readonly number[] = []

  constructor(
    { configuration, environment, cleanup }: Startup,
    disks: readonly DiskGuard[],
    location: DirectoryLocation | undefined,
  ) {
    this.#name = configuration.name
    this.#disks = disks
    if (location === undefined) return
    const job = new Job('measuring set-aside data', {
      clock: environment.clock,
      run: async () => {
        this.#setAsideBytes = this.problems.length > 0 ? await new DataCopies(location).sizes() : []
      },
    })
    cleanup.defer(() => job.close())
  }

  get problems(): Problem[] {
    return this.#disks.flatMap((disk, at) => {
      const found = spaceProblem(this.#name, disk, at === 0 ? 'data' : 'WAL')
      const bytes = this.#setAsideBytes[at] ?? 0
      if (found === undefined || bytes < minSetAsideBytes) return found ?? []
      return {
        ...found,
        detail: `${found.detail}; set-aside data takes ${mebibytes(bytes)}`,
        remedy: `${setAsideRemedy}\n${found.remedy}`,
      }
    })
  }
}

function spaceProblem(name: string, disk: DiskGuard, kind: string): Problem | undefined {
  const room = `member ${name} has ${mebibytes(disk.freeBytes)} free on its ${kind} disk`
  if (disk.isLow('keys')) return problem('disk-full', `${room}, and rejects new data`)
  if (disk.isTransferStalled)
    return problem('disk-full', `${room}, and its copies of topic partitions have stalled`)
  if (disk.isLow('records')) return problem('disk-full', `${room}, and rejects topic records`)
  return disk.isNearlyFull ? problem('disk-low', room) : undefined
}
