import { Metastore, type MetastoreOptions } from '../../src/index.js'
import { testHost } from './hosts.js'

/** Creates an in-process server on the gRPC host under test. */
export function createMetastore(options: MetastoreOptions = {}): Promise<Metastore> {
  return Metastore.create({ grpcServer: testHost, ...options })
}
