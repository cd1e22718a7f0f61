import type { Engine, ReplaceableEngine, RowChanges } from './engine.js'

/**
 * Adds rows to an engine at log index `position`, and resolves once they are durable.
 *
 * An empty engine gets a replacement, whose tables LevelDB need not compact if the rows come in
 * order. Commits add sequence rows, which make all tables overlap.
 */
export async function bulkLoad(
  engine: Engine | ReplaceableEngine,
  batches: AsyncIterable<RowChanges>,
  position: number,
): Promise<void> {
  if (!('replacement' in engine) || (await hasRows(engine))) {
    for await (const rows of batches) {
      engine.commit(rows, position)
      if (engine.congested) await engine.flush()
    }
    return engine.flush()
  }
  const replacement = await engine.replacement()
  try {
    for await (const rows of batches) await replacement.add(rows)
    await replacement.finish(position)
    await engine.replaceBy(replacement)
  } finally {
    await replacement.discard()
  }
}

async function hasRows(engine: Engine): Promise<boolean> {
  using view = engine.view()
  return (await view.scan({ gte: '', lt: undefined }).next(1)).length > 0
}
