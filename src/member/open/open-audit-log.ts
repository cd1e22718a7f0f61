import { sep } from 'node:path'
import { AuditLog } from '../../api/grpc/index.js'
import { logCounts } from '../../base/logging/logger.js'
import type { AuditOutput } from '../environment.js'
import type { Startup } from '../startup.js'

/**
 * Calls `openData` with the audit log, if one is configured. The file is opened first, so that a bad
 * path changes nothing, unless it is in the data or WAL directory, which must be empty when it is set up.
 * @throws MetastoreError `configuration-invalid`
 */
export async function withAuditLog<Data>(
  startup: Startup,
  openData: (startup: Startup) => Promise<Data>,
): Promise<Data> {
  const { auditLog, name: memberName, dataDirectory, walDirectory } = startup.configuration
  const { clock, logger, openAuditOutput } = startup.environment
  if (auditLog === undefined || openAuditOutput === undefined) return openData(startup)
  let output: AuditOutput | undefined
  const earlyLines: string[] = []
  const write = (line: string) => (output ? output.write(line) : void earlyLines.push(line))
  const audit = new AuditLog({
    memberName,
    onlyAdmin: auditLog.onlyAdmin,
    dateMs: clock.dateMs,
    write,
  })
  const open = () =>
    openAuditOutput({
      ...auditLog,
      logger,
      describeGap: (dropped) => audit.describeGap(dropped),
      onDropped: () => logCounts.droppedAuditLines++,
    })
  // Deferred first, so that it is closed after everything that writes to it.
  startup.cleanup.defer(() => output?.close())
  const isInside = (directory?: string) => directory && auditLog.path.startsWith(directory + sep)
  if (![dataDirectory, walDirectory].some(isInside)) output = await open()
  const data = await openData({ ...startup, audit })
  output ??= await open()
  for (const line of earlyLines.splice(0)) output.write(line)
  return data
}
