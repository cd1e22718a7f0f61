import { RunWriter } from '../../../src/archive/writer/run-writer.js'
import { patch } from '../check/patch.js'
import type { ArchiveScenario } from '../run/scenario.js'
import { reliableBucket } from '../world/bucket.js'
import type { PlantedBug } from './planted-bug.js'

const archive: ArchiveScenario = {
  conditions: { ...reliableBucket, failed: 50, slow: 50, slowMs: 3000 },
  maxOutageMs: 0,
  everyMs: 3_600_000,
  retentionMs: 3_600_000,
  runSegments: 1000,
  appliedLogBytes: 1024 * 1024,
}

function ignoreFailedUploads(): () => void {
  return patch<RunWriter['append']>(RunWriter.prototype, 'append', (append) => {
    return async function (this: RunWriter, read) {
      await append.call(this, read).catch(() => {})
      this.position = read.last
    }
  })
}

/** Names runs as if a cluster never had more than one writer. */
function shareWriterId(): () => void {
  return patch<typeof RunWriter.open>(RunWriter, 'open', (open) => {
    return ({ parent: _parent, ...manifest }, options) =>
      open({ ...manifest, writer: manifest.timeline }, options)
  })
}

export const archiveBugs: readonly PlantedBug[] = [
  {
    name: 'segment missing',
    effect: 'a failed upload leaves a hole in the continuous backup',
    members: 1,
    scenario: { archive, clients: 2, watchers: 0, faults: [] },
    inject: ignoreFailedUploads,
  },
  {
    name: 'two writers share a run',
    effect: "members on both sides of a partition overwrite each other's files",
    members: 3,
    scenario: {
      archive,
      clients: 2,
      watchers: 0,
      faults: ['isolate', 'partition', 'pause'],
      faultIntervalMs: 1000,
    },
    inject: shareWriterId,
  },
]
