// The services of a member that has no store yet, because it is still deciding how to start.

import { errorCatalogue } from '../../base/errors/error-catalogue.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import { metastoreVersion } from '../../base/version.js'
import type { Problem } from '../../domain/problems/kinds.js'
import type { CallContext } from '../../net/rpc/call-context.js'
import type { HeldCalls } from '../../net/rpc/held-calls.js'
import { type MethodDescriptor, type Route, stream, unary } from '../../net/rpc/method.js'
import * as services from '../../wire/generated/services.js'
import {
  Finding,
  GetClusterStatusResponse,
  MemberStatus,
  ResponseHeader,
  StatusResponse,
} from '../../wire/index.js'
import { methodRows } from '../../wire/methods.js'
import { isSentOn } from './interceptors.js'
import { withRequestLimits } from './request-limits.js'
import { healthRoutes } from './services/health.js'
import type { Versions } from './services/maintenance.js'

export interface WaitingState {
  /** Why the member waits. Anyone may read it. */
  readonly problem: Problem
  /** Whether a peer has data, and so may serve the reads that this member turns away. */
  readonly othersHaveData: boolean
}

export interface WaitingServicesOptions {
  readonly state: () => WaitingState
  /** If undefined, no request waits. */
  readonly held: HeldCalls | undefined
  readonly versions: Versions
  readonly clock: Clock
  readonly maxTxnOps: number | undefined
}

type Method = MethodDescriptor<unknown, unknown>

/** Serves probes and status, and treats other requests as `dataRequirement` does. */
export function waitingRoutes(options: WaitingServicesOptions): Route[] {
  const { state, versions, clock } = options
  const served = [
    ...healthRoutes(() => false, clock),
    // The IDs in the header are 0, because the member has none yet.
    unary(services.MaintenanceService.status, () =>
      StatusResponse.create({
        header: ResponseHeader.create(),
        version: versions.api,
        storageVersion: versions.storage,
        errors: [errorCatalogue['no-leader'].message],
      }),
    ),
    unary(services.AdminService.getClusterStatus, () => {
      const problems = { descriptions: [], findings: [Finding.create(state().problem)] }
      const own = MemberStatus.create({ problems, version: metastoreVersion })
      return GetClusterStatusResponse.create({ members: [own], problems })
    }),
  ]
  const routes = Object.values(services)
    .flatMap((service): Method[] => Object.values(service))
    .map(
      (method) =>
        served.find((route) => route.method.path === method.path) ?? unserved(method, options),
    )
  return withRequestLimits(routes, { store: undefined, clock, maxTxnOps: options.maxTxnOps })
}

function unserved(method: Method, { state, held }: WaitingServicesOptions): Route {
  if (method.kind !== 'unary') {
    return stream(method, () => Promise.reject(new MetastoreError('no-leader')))
  }
  if (held === undefined)
    return unary(method, () => Promise.reject(new MetastoreError('no-leader')))
  const row = methodRows.get(method.path)
  return held.route(method, (context: CallContext) => {
    if (isSentOn(row, context, state().othersHaveData)) throw new MetastoreError('no-leader')
  })
}
