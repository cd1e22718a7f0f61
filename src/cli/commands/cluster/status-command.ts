import { scaleBytes } from '../../../base/encoding/byte-units.js'
import { escapeControls } from '../../../base/encoding/quoting.js'
import { systemClock } from '../../../base/time/clock.js'
import { formatSeconds } from '../../../base/time/durations.js'
import { type ClusterStatus, surveyMembers } from '../../../client/index.js'
import { describeArchive } from '../../../domain/problems/archive-summary.js'
import { byKind } from '../../../domain/problems/kinds.js'
import { drained, formatTable, printLine, printProblem } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { checkRotation } from '../setup/rotation-check.js'
import { withStore } from '../shared/client-flags.js'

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

/** A short-lived certificate is no problem, but someone has to renew it within days. */
const certificateNoteMs = 14 * 86_400_000

/**
 * Runs `metastore status`. Returns exit code 1 if the cluster is unhealthy or, with `--check`, has
 * any problem.
 */
export async function runStatus(
  command: Subcommand<'status'>,
  process: CommandProcess,
): Promise<number> {
  const { json, check = false } = command.flags
  const { status, notes, strangers } = await withStore(command, process, async (rpc, flags) => {
    const timeoutMs = flags.duration('command-timeout') ?? flags.duration('dial-timeout')
    const { status, reports, strangers } = await surveyMembers(
      { rpc, clock: systemClock },
      { timeoutMs },
      check,
    )
    const rotation = await checkRotation(flags.get('cacert'), reports)
    const findings = [...(status.findings ?? []), ...rotation.problems]
    return { status: { ...status, findings }, notes: rotation.notes, strangers }
  })
  const problems = [...strangerLines(strangers), ...problemLines(status)]
  const lines = json
    ? [JSON.stringify(status)]
    : [...tableOf(status, check), ...archiveLines(status), ...(check ? historyNotes(status) : [])]
  // Scripts read the output without --check, so it cannot gain lines or columns.
  if (check && !json)
    lines.push('', ...(problems.length > 0 ? problems : ['no problems']).map(escapeControls))
  for (const line of lines) printLine(process.stdout, line)
  if (!check) {
    for (const line of [...problems, ...certificateNotes(status), ...historyNotes(status)])
      printProblem(process.stderr, line)
  }
  for (const line of [...notes, ...(json ? strangerLines(strangers) : [])])
    printProblem(process.stderr, line)
  await drained(process.stdout)
  return status.healthy && !(check && problems.length > 0) ? 0 : 1
}

/** No member can report this, because only the caller knows these endpoints. */
function strangerLines(endpoints: readonly string[]): string[] {
  if (endpoints.length === 0) return []
  return [
    'critical: The endpoints belong to separate clusters',
    ...endpoints.map((each) => `  ${each} has a leader that is not among these members`),
    '  Correct --endpoints. If these should be one cluster, stop the members whose data you give up.',
  ]
}

function problemLines({ findings = [] }: ClusterStatus): string[] {
  return byKind(findings).flatMap(({ id, severity, title, details, remedy }) => [
    `${severity}: ${title} (${id})`,
    ...[...details, ...remedy.split('\n')].map((line) => `  ${line}`),
  ])
}

function certificateNotes({ members, findings = [] }: ClusterStatus): string[] {
  if (findings.some(({ id }) => id.startsWith('certificate-expir'))) return []
  return members.flatMap(({ name, certificateExpiryMs: expiryMs }) => {
    if (expiryMs === undefined || expiryMs - Date.now() > certificateNoteMs) return []
    return `note: a certificate of member ${name} ${describeExpiry(expiryMs)}`
  })
}

function historyNotes({ historySeconds }: ClusterStatus): string[] {
  if (historySeconds === undefined) return []
  return [`note: ${formatSeconds(historySeconds)} of history since the last compaction`]
}

function describeExpiry(expiryMs: number): string {
  const seconds = Math.floor((expiryMs - Date.now()) / 1000)
  return seconds > 0 ? `expires in ${formatSeconds(seconds)}` : 'expired'
}

function tableOf({ members }: ClusterStatus, isDetailed: boolean): string[] {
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
    member.metastoreVersion,
    member.certificateExpiryMs && describeExpiry(member.certificateExpiryMs),
  ])
  const table = [[...header, 'VERSION', 'CERTIFICATE'], ...rows]
  return formatTable(isDetailed ? table : table.map((row) => row.slice(0, header.length)))
}

function archiveLines({ archive }: ClusterStatus): string[] {
  if (archive === undefined) return []
  return ['', escapeControls(`continuous backup: ${describeArchive(archive).join(', ')}`)]
}

function sizeOf(bytes: number): string {
  const { value, unit } = scaleBytes(bytes, 'KiB', 'GiB')
  return `${unit === 'KiB' ? Math.ceil(value) : value.toFixed(1)} ${unit}`
}
