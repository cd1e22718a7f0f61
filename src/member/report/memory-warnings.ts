import type { Logger } from '../../base/logging/logger.js'
import { advise } from '../../domain/remedies/advise.js'
import type { MemoryStatus, MemoryWarning } from '../../store/index.js'
import { spaceHint } from './cluster-log.js'

const remedy = advise('reduce-memory-use')

const messages: Readonly<Record<MemoryWarning, string>> = {
  history:
    'history takes most of the memory for data; set or shorten --auto-compaction-retention, for example to 1h, or set --early-compaction=on',
  low: `memory is running low, and new data will be rejected when it is full; ${remedy}`,
  full: `memory is full; raising NOSPACE to reject new data until you ${remedy}`,
}

export function logMemoryWarning(logger: Logger, kind: MemoryWarning, status: MemoryStatus): void {
  const { usedBytes, historyBytes, budgetBytes, availableBytes } = status
  logger.warn(messages[kind], {
    usedBytes,
    historyBytes,
    budgetBytes,
    availableBytes,
    hint: spaceHint,
  })
}
