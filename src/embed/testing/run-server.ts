import { Metastore } from '../metastore.js'

/** Starts one server for the whole test run, and exports its endpoints as METASTORE_ENDPOINTS. */
export async function startForRun(): Promise<Metastore> {
  const server = await Metastore.create()
  process.env.METASTORE_ENDPOINTS = server.endpoints.join(',')
  return server
}
