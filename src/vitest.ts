import type {} from 'vitest'
import { startForRun } from './embed/testing/run-server.js'

declare module 'vitest' {
  export interface ProvidedContext {
    /** Endpoints of this run's server, such as `127.0.0.1:35251`. */
    metastoreEndpoints: string[]
  }
}

/** The subset of Vitest's project API that the setup uses. */
export interface VitestProject {
  provide(key: 'metastoreEndpoints', value: string[]): void
  /** Absent before Vitest 3. */
  onTestsRerun?(listener: () => Promise<void>): void
}

/**
 * Vitest `globalSetup` that starts one server for the whole run. Tests get its address from
 * `inject('metastoreEndpoints')` or `METASTORE_ENDPOINTS`. In watch mode, the server is reset
 * before each run.
 */
export async function setup(project: VitestProject): Promise<() => Promise<void>> {
  const server = await startForRun()
  project.provide('metastoreEndpoints', [...server.endpoints])
  project.onTestsRerun?.(() => server.reset())
  return () => server.close()
}
