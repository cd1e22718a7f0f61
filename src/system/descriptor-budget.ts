import { readFileSync } from 'node:fs'

/** How many connections each kind of port may hold, so that storage always finds a free file descriptor. */
export interface DescriptorBudget {
  readonly client: number
  readonly peer: number
  readonly metrics: number
}

/** Node itself, listeners, logs, the WAL, snapshots, and the files that LevelDB writes. */
const fixedDescriptors = 48
/** An I/O thread's event loop, and the pipe on which it receives connections. */
const threadDescriptors = 10
/** Three databases of 1,000 tables: the store, its replacement during a snapshot install, and the topics backup. */
const maxOpenTables = 3000
/** Keeps a member usable under a limit that is too low for the reserves. */
const minClientConnections = 8

/** Divides the descriptor limit of the process, which may be infinite. */
export function descriptorBudget(limit: number, ioThreads = 0): DescriptorBudget {
  const share = (divisor: number, min: number, max: number) =>
    Math.min(Math.max(Math.floor(limit / divisor), min), max)
  // LevelDB maps its first 1,000 tables without keeping a descriptor, and keeps at most a fifth of the limit for more.
  const tables = share(5, 0, maxOpenTables)
  // Partition files, backups and table verification, which are open only during an operation.
  const otherFiles = share(10, 0, 4096)
  const peer = share(16, 16, 256)
  const outgoing = share(32, 16, 64)
  const metrics = share(32, 4, 64)
  const fixed = fixedDescriptors + ioThreads * threadDescriptors
  const reserved = fixed + tables + otherFiles + peer + outgoing + metrics
  return { client: Math.max(limit - reserved, minClientConnections), peer, metrics }
}

/** RLIMIT_NOFILE of this process, which Node raises to the hard limit at startup. Infinite if there is none. */
export function readDescriptorLimit(): number {
  if (process.platform === 'win32') return Number.POSITIVE_INFINITY
  try {
    const limit = Number(process.platform === 'linux' ? limitFromProc() : limitFromReport())
    return limit > 0 ? limit : Number.POSITIVE_INFINITY
  } catch {
    // A sandbox may hide both sources. --max-client-connections still applies.
    return Number.POSITIVE_INFINITY
  }
}

function limitFromProc(): string | undefined {
  return /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1]
}

interface Reporter {
  excludeNetwork?: boolean | undefined
  getReport(): { userLimits?: { open_files?: { soft?: number | string } } }
}

function limitFromReport(): number | string | undefined {
  const report: Reporter = process.report
  const { excludeNetwork = false } = report
  // The report would otherwise do a blocking reverse DNS lookup for each open socket.
  report.excludeNetwork = true
  try {
    return report.getReport().userLimits?.open_files?.soft
  } finally {
    report.excludeNetwork = excludeNetwork
  }
}
