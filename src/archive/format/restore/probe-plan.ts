import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import { isOwnSnapshot } from '../catalogue/bases.js'
import { ArchiveReader } from '../catalogue/survey.js'
import type { BaseManifest } from '../files/manifests.js'
import type { Plan } from './plan.js'

/**
 * Reads the end of a plan's snapshot, and one segment of each run after it. One process wrote all of a
 * run's files, so they have the same owner and permissions. Returns the base that a restore would use.
 * @throws the target's error, or `data-corrupt`, unless another file can take the place of the faulty one
 */
export async function probePlan(
  target: Target,
  { bases, timeline, through }: Plan,
  signal: AbortSignal,
): Promise<BaseManifest> {
  const base = await firstReadable(bases, 'snapshot', (each) => isOwnSnapshot(target, each, signal))
  const reader = new ArchiveReader(target, signal)
  for (let index = base.position.index + 1; index <= through.index;) {
    const { last } = await firstReadable(
      timeline.stretches.filter(
        ({ afterIndex, last }) => afterIndex < index && index <= last.index,
      ),
      `segment with log entry ${index}`,
      async ({ run }) => (await reader.segmentAt(run, index)) !== undefined,
    )
    index = last.index + 1
  }
  return base
}

async function firstReadable<File>(
  files: readonly File[],
  kind: string,
  isIntact: (file: File) => Promise<boolean>,
): Promise<File> {
  let failure: unknown
  for (const file of files) {
    try {
      if (await isIntact(file)) return file
    } catch (error) {
      // A restore stops at such a file, instead of trying another.
      if (hasCode(error, 'backup-key')) throw error
      failure ??= error
    }
  }
  throw failure ?? new MetastoreError('data-corrupt', `the archive has no intact ${kind}`)
}
