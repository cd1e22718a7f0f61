import { readOrderedNumber } from '../../../base/encoding/bytes.js'
import type { RevisionInfo } from '../../../wire/index.js'
import type { EngineView } from '../../engine/engine.js'
import { readRows } from '../rows/row-reader.js'
import { infoBlockPrefix, rowsWithPrefix } from '../rows/rows.js'
import { TableCensus, type TableSizes } from '../rows/table-census.js'
import type { Pause } from '../steps.js'
import { entriesIn, infoOf, type StoredInfo } from './info-table.js'
import { requireStoredInfo } from './lost-rows.js'

/**
 * Reads all revision info in a view, in order. An uncertain time is negated, and `marksImports` is
 * set from `importsSince` on.
 * `sizes` must be from the same tick as the view.
 * @throws MetastoreError `disk-failed` instead of ending if the scan skipped a block, `data-corrupt`
 */
export async function* readAllInfo(
  view: EngineView,
  sizes: TableSizes,
  { uncertain, importsSince = Infinity }: Pick<StoredInfo, 'uncertain' | 'importsSince'>,
  pause: Pause,
): AsyncGenerator<readonly RevisionInfo[], void> {
  const census = new TableCensus({ [infoBlockPrefix]: sizes[infoBlockPrefix] ?? 0 })
  const range = rowsWithPrefix(infoBlockPrefix)
  for await (const rows of readRows(view, { ...range, priority: 'background' })) {
    for (const { key, value } of rows) {
      census.add(key)
      const entries = entriesIn(view, readOrderedNumber(key, 1), value)
      yield entries.flatMap((entry) => {
        const timeMs = uncertain.rangeOf(entry.revision) ? -entry.timeMs : entry.timeMs
        const info = infoOf(view, { ...entry, timeMs })
        if (info && entry.revision >= importsSince) info.marksImports = true
        return info ?? []
      })
      await pause()
    }
  }
  if (!census.isComplete) await requireStoredInfo(view, pause)
  census.verify()
}
