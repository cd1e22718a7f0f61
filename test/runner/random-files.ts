// Prints the test files whose cases depend on METASTORE_TEST_SEED, for the `random` job of `.ci/extended`.
import { readSources } from '../tidy/source-tree.js'

/** Other jobs of `.ci/extended` run these, with the same seed. */
const runElsewhere = /\.rare\.test\.ts$|^test\/compat\//

const sources = readSources('test')
const seeded = new Set(['fast-check', 'test/support/seed.ts'])
// The loop also visits the importers that it adds.
for (const module of seeded) {
  for (const { path, imports } of sources) {
    if (imports.some(({ from, specifier }) => (from ?? specifier) === module)) seeded.add(path)
  }
}
for (const path of seeded) {
  if (path.endsWith('.test.ts') && !runElsewhere.test(path)) console.log(path)
}
