const scopes = ['core', 'extended', 'all']

/**
 * METASTORE_TEST_SCOPE divides the cases of the upgrade and compat suites between `.ci/run`
 * (`core`) and `.ci/extended` (`extended`). `core` also leaves out every `*.rare.test.ts`. By
 * default, everything runs.
 */
export const scope: string = process.env.METASTORE_TEST_SCOPE ?? 'all'
if (!scopes.includes(scope)) {
  throw new Error(`METASTORE_TEST_SCOPE must be one of ${scopes.join(', ')}, not "${scope}"`)
}

export const coreOnly: boolean = scope === 'core'
