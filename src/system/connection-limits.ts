import { RateLimitedLogger } from '../base/logging/logger.js'
import { systemClock } from '../base/time/clock.js'
import type { ListenerOptions } from '../member/environment.js'
import { ConnectionLimit, type ConnectionPool } from '../net/rpc/connection-limit.js'
import {
  type DescriptorBudget,
  descriptorBudget,
  readDescriptorLimit,
} from './descriptor-budget.js'
import { IdleConnections } from './idle-connections.js'

interface ProcessBudget {
  readonly descriptorLimit: number
  readonly budget: DescriptorBudget
  readonly clientPool: ConnectionPool
  readonly idleClients: IdleConnections
}

/** Descriptors belong to the process, so all members in it share one budget for clients. */
let processBudget: ProcessBudget | undefined

function readProcessBudget(ioThreads: number | undefined): ProcessBudget {
  const descriptorLimit = readDescriptorLimit()
  const budget = descriptorBudget(descriptorLimit, ioThreads)
  const clientPool = { max: budget.client, open: 0 }
  return { descriptorLimit, budget, clientPool, idleClients: new IdleConnections(clientPool) }
}

/** Creates the connection limit for all listeners of one kind, and registers it for `/metrics`. */
export function limitConnections(
  listener: keyof DescriptorBudget,
  options: ListenerOptions,
): Pick<ConnectionLimit, 'admit' | 'protectStreams' | 'max'> {
  processBudget ??= readProcessBudget(options.configuration.ioThreads)
  const { descriptorLimit, budget, clientPool, idleClients } = processBudget
  const logger = options.logger.with({ caller: 'system/connection-limits.ts' })
  const requested = listener === 'client' ? options.configuration.maxClientConnections : 0
  const max = requested === 0 ? budget[listener] : Math.min(requested, budget[listener])
  const fields = { maxConnections: max, descriptorLimit }
  if (requested > max) {
    logger.warn('lowered --max-client-connections to fit the file descriptor limit', fields)
  }
  const warnings = new RateLimitedLogger(logger, systemClock)
  const remedy = max === requested ? '--max-client-connections' : 'the file descriptor limit'
  const message =
    listener === 'client'
      ? `rejected a connection: too many client connections; raise ${remedy}`
      : `closed a connection: too many connections to the ${listener} port`
  const limit = new ConnectionLimit({
    max,
    ...(listener === 'client' ? { closes: 'newest', pool: clientPool } : { closes: 'oldest' }),
    onRejected: (client) => warnings.warn(message, { client, ...fields }),
  })
  options.work.connections.set(listener, limit)
  const idle = listener === 'client' ? idleClients : new IdleConnections()
  return { admit: (socket) => idle.admit(socket, limit), protectStreams: limit.protectStreams, max }
}
