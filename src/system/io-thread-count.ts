import type { Logger } from '../base/logging/logger.js'
import type { MemberConfiguration } from '../member/configuration/index.js'

/** Returns the configured number of I/O threads, or 0 if the runtime cannot pass sockets to them. */
export function chooseIoThreads({ ioThreads = 0 }: MemberConfiguration, logger: Logger): number {
  const { platform, versions } = process
  if (platform === 'linux' && !('bun' in versions || 'deno' in versions)) return ioThreads
  if (ioThreads > 0) logger.warn('ignoring --io-threads: it requires Node.js on Linux')
  return 0
}
