// Importing this file lets tests omit the caller, which the internal store requires: they act as `program`.
import { join, sep } from 'node:path'
import { program } from '../../src/base/caller.js'
import { AuthService } from '../../src/store/auth/auth-service.js'
import { HistoryService } from '../../src/store/kv/history-service.js'
import { Imports } from '../../src/store/kv/imports.js'
import { ClusterService } from '../../src/store/membership/cluster.js'
import { ReplicatedStore } from '../../src/store/replicated-store.js'

const source = `${join(import.meta.dirname, '../../src').replaceAll(sep, '/')}/`

/** These only pass on the options that a test gives them. */
const forwarders = [`${source}client/`, `${source}store/serving/wrap-store`]

function isCalledByServer(method): boolean {
  const { prepareStackTrace, stackTraceLimit } = Error
  const trace = {}
  Error.stackTraceLimit = 1
  Error.prepareStackTrace = (_error, [frame]) => frame?.getFileName() ?? ''
  Error.captureStackTrace(trace, method)
  const file = trace.stack
  Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  return file.includes(source) && !forwarders.some((path) => file.includes(path))
}

/** Wraps methods whose last parameter is their options. The server's own omissions still fail. */
function supplyCaller(target: object, names: string): void {
  for (const name of names.split(' ')) {
    const original = target[name]
    const last = original.length - 1
    target[name] = function method(...args) {
      if (args[last]?.caller === undefined && !isCalledByServer(method)) {
        args[last] = { ...args[last], caller: program }
      }
      return original.apply(this, args)
    }
    target[name].original = original
  }
}

const store = ReplicatedStore.prototype
supplyCaller(store, 'range rangeStream changes put deleteRange txn watch compact alarm downgrade')
supplyCaller(store, 'leased leaseGrant leaseRevoke leaseKeepAlive leaseTimeToLive leaseLeases')
supplyCaller(AuthService.prototype, 'change authenticate status whoAmI user users role roles')
supplyCaller(ClusterService.prototype, 'addMember removeMember updateMember promoteMember')
supplyCaller(HistoryService.prototype, 'list info resolve diff rollback')
supplyCaller(Imports.prototype, 'apply')

/** Does the same for one member's topics, some of whose methods are not on a prototype. */
export function supplyTopicsCaller(topics): void {
  supplyCaller(topics, 'create delete createPartitions alterConfig reassign electPreferred')
  supplyCaller(topics, 'describe acceptLoss quorum append read follow wait exportRecords')
  supplyCaller(topics.catalog, 'describe list find reassignments')
  supplyCaller(topics.brokers, 'list register registerAll unregister')
}
