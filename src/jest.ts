import type { Metastore } from './embed/metastore.js'
import { startForRun } from './embed/testing/run-server.js'

/**
 * Module state, because Jest has nowhere else to keep it and calls the setup again for each
 * watch-mode run.
 */
let server: Metastore | undefined

/**
 * Jest `globalSetup` that starts one server for the whole run and stops it when Jest exits. Tests
 * read its address from `METASTORE_ENDPOINTS`. In watch mode, each run gets a new server.
 */
// biome-ignore lint/style/noDefaultExport: Jest takes nothing else
export default async function setup(): Promise<void> {
  await server?.close()
  server = await startForRun()
}
