/**
 * Whether METASTORE_TEST_SCOPE is `core`, as in `.ci/run`. The package, upgrade and compat suites
 * then run only their most important cases, and leave the rest to `.ci/extended`.
 */
export const coreOnly: boolean = readScope(process.env.METASTORE_TEST_SCOPE ?? 'all') === 'core'

function readScope(text: string): 'core' | 'all' {
  if (text === 'core' || text === 'all') return text
  throw new Error(`METASTORE_TEST_SCOPE must be "core" or "all", not "${text}"`)
}
