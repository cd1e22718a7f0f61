import { RecordReader, readCatalogue, unforkedId } from '../../src/archive/format/index.js'
import type { Target } from '../../src/archive/target/index.js'

/** Returns the sum of the partitions' end offsets in the record segments of the latest timeline. */
export async function archivedRecords(target: Target): Promise<number> {
  const timeline = (await readCatalogue(target)).timelines.at(-1)
  if (timeline === undefined) return 0
  const { cursors } = await new RecordReader(target, undefined).tip(unforkedId(timeline))
  return [...cursors.values()].reduce((sum, { endOffset }) => sum + endOffset, 0)
}
