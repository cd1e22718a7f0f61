import { advise } from '../../../domain/remedies/advise.js'
import type {
  RestoredFile,
  RestoreFileOptions,
} from '../../../extras/backup/restore/restore-file.js'
import type { MemberConfiguration } from '../../../member/configuration/index.js'
import { counted, printLine, printProblem } from '../../output/printing.js'
import type { CommandProcess } from '../../serve/serve.js'
import type { SnapshotReading } from './snapshot-objects.js'

export interface RestoreRequest
  extends Pick<RestoreFileOptions, 'environment' | 'configuration' | 'raisedBy'>,
    SnapshotReading {
  readonly keepsAccess: boolean
}

export interface RestoreReport extends RestoredFile {
  /** Where the records were expected. */
  readonly recordsPath: string
  /** The copy whose users and roles have replaced the file's. */
  readonly accessFrom: string | undefined
}

export function printReport(
  report: RestoreReport,
  { dataDirectory, name, backups }: MemberConfiguration,
  isJson: boolean,
  { stdout, stderr }: CommandProcess,
): void {
  const { revision, changes, leases, topics, records } = report
  if (isJson) {
    const recordsFields = { records: records?.records, recordsPath: records?.path }
    const result = { name, dataDirectory, revision, changes, leases, topics, ...recordsFields }
    printLine(stdout, JSON.stringify(result))
  } else {
    printLine(
      stdout,
      `restored ${counted(changes, 'change')} and ${counted(leases, 'lease')} for member ${name} into ${dataDirectory}`,
    )
    if (records !== undefined) {
      printLine(
        stdout,
        `restored ${counted(records.records, 'record')} in ${counted(topics, 'topic')} from ${records.path}`,
      )
    }
    if (report.isArchived || backups?.continuous) {
      const step = advise('reclaim-rehearsed-backup')
      printLine(
        stdout,
        `The continuous backup is still the old cluster's. Start the members. ${step}`,
      )
    }
    printLine(stdout, `revision ${revision}`)
  }
  if (report.accessFrom !== undefined) {
    printProblem(
      stderr,
      `kept the newer users, roles and passwords of ${report.accessFrom}; to take the file's, restore with --keep-access=false`,
    )
  }
  if (records === undefined && topics > 0) {
    printProblem(
      stderr,
      `the records of ${counted(topics, 'topic')} are left out because ${report.recordsPath} does not exist; partitions start empty`,
    )
  }
  for (const warning of report.missingRecords) printProblem(stderr, warning)
  if (report.rewoundConsumers > 0) {
    printProblem(
      stderr,
      `set the offsets of ${counted(report.rewoundConsumers, 'consumer')} back to the end of the restored records`,
    )
  }
  for (const warning of report.warnings) printProblem(stderr, warning)
}
