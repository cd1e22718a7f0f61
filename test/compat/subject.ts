import {
  type EngineName,
  type ServerProcess,
  startEtcd,
  startMember,
} from '../support/member-process.js'

/**
 * Starts the server under test. With METASTORE_COMPAT_SUBJECT=etcd, this is a second etcd, which
 * must pass every test and so validates the suites themselves.
 */
export function startSubject(engine: EngineName, dataDirectory: string): Promise<ServerProcess> {
  return process.env.METASTORE_COMPAT_SUBJECT === 'etcd'
    ? startEtcd({ dataDirectory })
    : startMember({ engine, dataDirectory })
}
