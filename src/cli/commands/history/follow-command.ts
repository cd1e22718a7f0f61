import { quote } from '../../../base/encoding/quoting.js'
import { messageOf } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import {
  describeGap,
  type FeedRevision,
  HistoryFeed,
  type RemoteStore,
} from '../../../client/index.js'
import type { Event, ListHistoryRequest } from '../../../wire/index.js'
import { KeyOutput } from '../../output/key-output.js'
import { counted, drained, printProblem } from '../../output/printing.js'
import { SecretScreen } from '../../output/secret-screen.js'
import { countOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignal } from '../shared/client-flags.js'
import { execOf } from './follow-exec.js'
import { describeEvent, describeRevision, jsonOfEvent, jsonOfInfo } from './history-printing.js'
import { findRewrites } from './rewritten-keys.js'

/** Runs `metastore history --follow` until it is interrupted, or reaches `--until` or `--limit`. */
export async function follow(
  command: Subcommand<'history'>,
  process: CommandProcess,
  store: RemoteStore,
  request: ListHistoryRequest,
): Promise<void> {
  const { flags } = command
  let remaining = countOf(command, 'limit') || Number.POSITIVE_INFINITY
  const output = new KeyOutput(process.stdout)
  const secrets = new SecretScreen(flags, process)
  const report = (message: string) => printProblem(process.stderr, message)
  const stop = stopSignal(process)
  const exec = execOf(flags.exec, { env: process.env, clock: systemClock, stop, report })
  let hasGap = false
  const feed = new HistoryFeed({
    connection: {
      calls: store,
      rpc: store,
      clock: systemClock,
      wasReached: () => store.wasReached,
    },
    request,
    hasSince: flags.since !== undefined,
    onStart: (revision) => {
      // A folder that does not exist yet is taken for a key, unless its name ends with a slash.
      const scope = request.rangeEnd.length > 0 ? '' : ` of the one key ${quote(`${request.key}`)}`
      report(`following the changes${scope} after revision ${revision}`)
      if (flags.since === undefined && hasPassedUntil(request, revision)) {
        report('warning: --until has already passed; add --since for earlier changes')
      }
    },
    onOutage: (error) => report(`warning: ${error.message}; still trying`),
    // A feed that exited here would miss every later change too.
    onGap: (gap) => {
      hasGap = true
      report(`warning: ${describeGap(gap)}`)
    },
  })
  stop.addEventListener('abort', () => feed.close())
  const advice = () => `to resume, pass --since ${feed.position}`
  try {
    for await (const revision of feed.revisions()) {
      const rewrites = await findRewrites(store, revision, stop)
      if (stop.aborted) break
      const json = exec || flags.json ? jsonOfRevision(revision, rewrites, secrets) : ''
      await exec?.(revision.info.revision, `${json}\n`)
      for (const line of flags.json ? [json] : linesOf(revision, rewrites, secrets))
        output.line(line)
      output.flush()
      await drained(process.stdout, stop)
      secrets.printHint()
      // The pipe has not taken all of the revision, so it counts as undelivered.
      if (!exec && stop.aborted && process.stdout.writableLength > 0) break
      if (--remaining === 0) break
    }
  } catch (error) {
    if (feed.position === undefined) throw error
    if (!stop.aborted) throw new Error(`${messageOf(error)}\n${advice()}`, { cause: error })
    report(messageOf(error))
  }
  if (stop.aborted) {
    if (feed.position !== undefined && remaining > 0) report(advice())
  } else if (hasGap) throw new Error('the result is incomplete: see the warning above')
}

function hasPassedUntil({ untilRevision, untilTimeMs }: ListHistoryRequest, revision: number) {
  return untilTimeMs > 0
    ? untilTimeMs <= Date.now()
    : untilRevision > 0 && untilRevision <= revision
}

function* linesOf(
  { info, events, omitted }: FeedRevision,
  rewrites: ReadonlySet<Event>,
  secrets: SecretScreen,
): Generator<string> {
  yield describeRevision(info)
  for (const event of events)
    yield `  ${describeEvent(event, secrets)}${rewrites.has(event) ? ' (same value)' : ''}`
  if (omitted > 0) yield `  and ${counted(omitted, 'more change')}`
}

function jsonOfRevision(
  { info, events, omitted }: FeedRevision,
  rewrites: ReadonlySet<Event>,
  secrets: SecretScreen,
): string {
  return JSON.stringify({
    revision: info.revision,
    ...jsonOfInfo(info),
    changes: events.map((event) => ({
      ...jsonOfEvent(event, secrets),
      sameValue: rewrites.has(event) || undefined,
    })),
    omitted: omitted || undefined,
  })
}
