import { configurationError } from '../../../base/errors/errors.js'
import { isHiddenRecord } from '../../../domain/keys/client-keys.js'
import { spaceProblem } from '../../../domain/rules/outer-space.js'
import { ListHistoryRequest, type ListHistoryResponse, RevisionInfo } from '../../../wire/index.js'
import { KeyOutput } from '../../output/key-output.js'
import { drained, printProblem } from '../../output/printing.js'
import { SecretScreen } from '../../output/secret-screen.js'
import { checkBackupSource } from '../../parsing/backup-source.js'
import { countOf, periodOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../shared/client-flags.js'
import { follow } from './follow-command.js'
import { findGaps, type Listing } from './history-gaps.js'
import { describeEvent, describeRevision, jsonOfEvent, jsonOfInfo } from './history-printing.js'
import { findRange, livePages, possibleRanges } from './history-scope.js'

const pageSize = 1000

/** Runs `metastore history`. */
export async function runHistory(
  command: Subcommand<'history'>,
  process: CommandProcess,
): Promise<void> {
  const ranges = possibleRanges(command)
  const space = command.flags.exact ? undefined : spaceProblem('prefix', command.operands[0] ?? '')
  if (space) printProblem(process.stderr, `warning: ${space}`)
  const filter = filterOf(command)
  if (command.flags.exec !== undefined && !command.flags.follow) {
    throw configurationError('--exec requires --follow')
  }
  const { sinceRevision: since, untilRevision: until } = filter
  if (since > 1 && since === until) {
    const advice = `for revision ${until}, use --since ${until - 1}`
    printProblem(process.stderr, `warning: the period is empty; ${advice}`)
  }
  const limit = countOf(command, 'limit') || Number.POSITIVE_INFINITY
  const print = (pages: AsyncIterable<ListHistoryResponse>) =>
    printPages(pages, limit, command, process)
  checkBackupSource(command.flags)
  if (command.flags.from !== undefined) {
    if (command.flags.follow) throw configurationError('--follow cannot be combined with --from')
    const { listFromBackup } = await import('./history-from-backup.js')
    return listFromBackup(command, filter, process, print)
  }
  return withStore(command, process, async (store) => {
    const request = ListHistoryRequest.create({ ...filter, ...(await findRange(store, ranges)) })
    if (command.flags.follow) return follow(command, process, store, request)
    const paged = { ...request, limit: Math.min(limit, pageSize) }
    const listing = await print(livePages(store, paged))
    const gaps = await findGaps(store, request, {
      ...listing,
      passedOverKey: request.rangeEnd.length > 0 ? ranges[1]?.key : undefined,
      scope: {
        name: command.operands[0] ?? '',
        isKey: command.flags.exact,
        isPrefix: command.flags.prefix,
      },
    })
    for (const gap of gaps) printProblem(process.stderr, `warning: ${gap}`)
  })
}

async function printPages(
  pages: AsyncIterable<ListHistoryResponse>,
  limit: number,
  command: Subcommand<'history'>,
  process: CommandProcess,
): Promise<Pick<Listing, 'revision' | 'isEmpty' | 'stoppedAt'>> {
  const [name = ''] = command.operands
  const isJson = command.flags.json
  const output = new KeyOutput(process.stdout)
  const secrets = new SecretScreen(command.flags, process)
  let printed = 0
  let lastRevision = 0
  let currentRevision = 0
  let isCut = false
  for await (const { header, events, infos, nextResumeAt } of pages) {
    currentRevision ||= header?.revision ?? 0
    const infoOf = new Map(infos.map((info) => [info.revision, info]))
    const listed = events.filter(({ kv }) => !isHiddenRecord(`${kv.key}`, name))
    const firstOmitted = listed[limit - printed]
    for (const event of listed.slice(0, limit - printed)) {
      const revision = event.kv.modRevision
      const info = infoOf.get(revision) ?? RevisionInfo.create({ revision })
      if (isJson) output.element({ ...jsonOfEvent(event, secrets), ...jsonOfInfo(info) })
      else {
        if (revision !== lastRevision) output.line(describeRevision(info))
        output.line(`  ${describeEvent(event, secrets)}`)
      }
      lastRevision = revision
      printed++
    }
    output.flush()
    await drained(process.stdout)
    isCut = firstOmitted ? firstOmitted.kv.modRevision === lastRevision : nextResumeAt > 0
    if (printed >= limit) break
  }
  if (isJson) output.endArray()
  else if (printed === 0) printProblem(process.stderr, 'no matching changes in the history')
  output.flush()
  await drained(process.stdout)
  secrets.printHint()
  const stoppedAt = printed >= limit ? lastRevision : undefined
  if (stoppedAt !== undefined && isCut) {
    const advice = `for all of it, use --since ${stoppedAt - 1} --until ${stoppedAt} instead`
    printProblem(process.stderr, `warning: --limit cut revision ${stoppedAt} short; ${advice}`)
  }
  return { revision: currentRevision, isEmpty: printed === 0, stoppedAt }
}

function filterOf(command: Subcommand<'history'>): ListHistoryRequest {
  const author = command.flags.author
  // To the server, an empty author means all of them.
  if (author === '') throw configurationError('--author: must not be empty')
  const request = ListHistoryRequest.create({ author: author ?? '' })
  if (command.flags['skip-leased']) request.skipLeased = true
  const period = periodOf(command)
  for (const bound of ['since', 'until'] as const) {
    const point = period[bound]
    if (point === undefined) continue
    if ('revision' in point) request[`${bound}Revision`] = point.revision
    else request[`${bound}TimeMs`] = point.timeMs
  }
  return request
}
