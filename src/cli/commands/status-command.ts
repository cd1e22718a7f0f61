import { describeArchive } from '../../base/archive-summary.js'
import { escapeControls } from '../../base/encoding/quoting.js'
import { systemClock } from '../../base/time/clock.js'
import { type ClusterStatus, readStatus } from '../../client/index.js'
import { drained, formatTable, printLine, printProblem } from '../output/printing.js'
import type { Subcommand } from '../parsing/subcommands.js'
import type { CommandProcess } from '../serve/serve.js'
import { withStore } from './client-flags.js'

const header = [
  'NAME',
  'ID',
  'ENDPOINT',
  'ROLE',
  'TERM',
  'LEADER',
  'COMMIT',
  'APPLIED',
  'SIZE',
  'ALARMS',
]

/** Runs `metastore status`, and returns exit code 1 if the cluster is unhealthy. */
export async function runStatus(
  command: Subcommand<'status'>,
  process: CommandProcess,
): Promise<number> {
  const status = await withStore(command, process, (rpc, flags) => {
    const timeoutMs = flags.duration('command-timeout') ?? flags.duration('dial-timeout')
    return readStatus({ rpc, clock: systemClock }, { timeoutMs })
  })
  const lines = command.flags.json
    ? [JSON.stringify(status)]
    : [...tableOf(status), ...archiveLines(status)]
  for (const line of lines) printLine(process.stdout, line)
  for (const problem of status.problems) printProblem(process.stderr, problem)
  await drained(process.stdout)
  return status.healthy ? 0 : 1
}

function tableOf({ members }: ClusterStatus): string[] {
  const rows = members.map((member) => [
    member.name,
    member.id,
    member.clientUrls[0],
    member.role,
    member.term,
    members.find(({ id }) => id === member.leader)?.name || member.leader,
    member.commitIndex,
    member.appliedIndex,
    member.sizeBytes === undefined ? undefined : sizeOf(member.sizeBytes),
    member.alarms.join(),
  ])
  return formatTable([header, ...rows])
}

function archiveLines({ archive }: ClusterStatus): string[] {
  if (archive === undefined) return []
  return ['', escapeControls(`continuous backup: ${describeArchive(archive).join(', ')}`)]
}

function sizeOf(bytes: number): string {
  if (bytes < 2 ** 20) return `${Math.ceil(bytes / 2 ** 10)} KiB`
  return bytes < 2 ** 30
    ? `${(bytes / 2 ** 20).toFixed(1)} MiB`
    : `${(bytes / 2 ** 30).toFixed(1)} GiB`
}
