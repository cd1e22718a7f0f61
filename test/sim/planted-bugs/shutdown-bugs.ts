import { MetastoreError } from '../../../src/base/errors/errors.js'
import { ServerCall } from '../../../src/net/rpc/server-call.js'
import { patch } from '../check/patch.js'
import type { PlantedBug } from './planted-bug.js'

type Abort = (this: ServerCall, reason: MetastoreError) => void

export const shutdownBugs: readonly PlantedBug[] = [
  {
    name: 'canceled at shutdown',
    effect: 'an in-flight write fails with CANCELED at shutdown, and its client retries it',
    members: 3,
    scenario: { faults: ['close', 'pause'], faultIntervalMs: 500, shutdownGraceMs: 10 },
    inject: () =>
      patch<Abort>(ServerCall.prototype, 'abort', (abort) => {
        return function (reason) {
          const isShutdown = reason.code === 'server-stopped'
          abort.call(this, isShutdown ? new MetastoreError('context-canceled') : reason)
        }
      }),
  },
]
