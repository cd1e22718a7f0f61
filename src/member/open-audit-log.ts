import { AuditLog } from '../api/grpc/index.js'
import { logCounts } from '../base/logger.js'
import type { Startup } from './startup.js'

/**
 * Returns undefined without `--audit-log`.
 * @throws MetastoreError `configuration-invalid`
 */
export async function openAuditLog(startup: Startup): Promise<AuditLog | undefined> {
  const { configuration, environment, cleanup } = startup
  const { clock, logger, openAuditOutput } = environment
  if (configuration.auditLog === undefined || openAuditOutput === undefined) return undefined
  const write = (line: string) => output.write(line)
  const log: AuditLog = new AuditLog({
    memberName: configuration.name,
    dateMs: clock.dateMs,
    write,
  })
  const output = await openAuditOutput({
    ...configuration.auditLog,
    logger,
    describeGap: (dropped) => log.describeGap(dropped),
    onDropped: () => logCounts.droppedAuditLines++,
  })
  cleanup.defer(() => output.close())
  return log
}
