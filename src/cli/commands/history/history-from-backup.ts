// `metastore history --from`: lists the changes in a continuous backup, and says how far it reaches.

import { join } from 'node:path'
import {
  type Catalogue,
  chooseTimeline,
  describePosition,
  type Timeline,
} from '../../../archive/format/index.js'
import { ArchivedHistory, withTemporaryWorkspace } from '../../../archive/replay/index.js'
import { systemFileSystem } from '../../../base/disk/file-system.js'
import type { ListHistoryRequest, ListHistoryResponse } from '../../../wire/index.js'
import { printProblem } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { archivePointOf, withArchive, withTemporaryDirectory } from '../backup/open-archive.js'
import { chooseRange, exactAdvice, possibleRanges } from './history-scope.js'

/** @param print Returns the oldest printed revision if `--limit` ended the listing. */
export function listFromBackup(
  command: Subcommand<'history'>,
  filter: ListHistoryRequest,
  process: CommandProcess,
  print: (pages: AsyncIterable<ListHistoryResponse>) => Promise<{ stoppedAt: number | undefined }>,
): Promise<void> {
  const { flags } = command
  const ranges = possibleRanges(command)
  return withArchive(flags.from ?? '', flags, process, ({ target, catalogue, signal, progress }) =>
    withTemporaryDirectory(process, async (directory) => {
      // One revision can be in several timelines, so only a time chooses among them.
      const until = filter.untilTimeMs > 0 ? { timeMs: filter.untilTimeMs } : undefined
      const point = archivePointOf(flags.timeline === undefined ? until : undefined)
      const timeline = chooseTimeline(catalogue, point, flags.timeline)
      await using spoolFile = await systemFileSystem.open(join(directory, 'changes'), 'create')
      const history = new ArchivedHistory({
        target,
        timeline,
        filter,
        ranges,
        signal,
        spoolFile,
        chooseRange: (hasKeys) => chooseRange(ranges, hasKeys),
        withWorkspace: (work) =>
          withTemporaryWorkspace(directory, work).finally(() => progress.clear()),
        onProgress: (done, total) => progress.showBar('replaying', done, total),
        onRead: (step, done, total) => progress.showBar(step, done, total),
      })
      const { stoppedAt } = await print(history.pages())
      const notes = [
        ...describeReach(history, timeline, catalogue, stoppedAt !== undefined),
        ...history.gaps
          .filter(({ through }) => through.revision >= (stoppedAt ?? 0))
          .map(
            ({ after, through }) =>
              `warning: the backup has a gap: the changes after ${describePosition(after)}, up to ${describePosition(through)}, are missing`,
          ),
        ...[...catalogue.problems, ...history.problems].map((problem) => `warning: ${problem}`),
      ]
      if (timeline.unreadable) notes.push(`warning: ${timeline.unreadable.message}`)
      if (history.range === ranges[0] && ranges[1] && history.hasPassedOver) {
        notes.push(`warning: ${exactAdvice(ranges[1].key)}`)
      }
      for (const note of notes) printProblem(process.stderr, note)
    }),
  )
}

function describeReach(
  { start, isComplete }: ArchivedHistory,
  timeline: Timeline,
  { timelines }: Catalogue,
  isLimited: boolean,
): string[] {
  if (start === undefined) return []
  const end = `ends at ${describePosition(timeline.end)}`
  const isOldest = start.revision <= 1 || !(isComplete || isLimited)
  const reach = `${isOldest ? 'begins at' : 'reaches back to at least'} ${describePosition(start)}`
  const notes = [`the backup's history ${reach}, and ${end}`]
  if (!isComplete && !isLimited) {
    notes.push(
      'warning: of the earlier changes, at most the last put of each surviving key is listed',
    )
  }
  // Changes that a restore gave up are only in another timeline, whatever the period.
  const others = timelines.filter((each) => each !== timeline).map(({ id }) => id)
  if (others.length > 0) {
    notes.push(
      `this is timeline ${timeline.id}; to read another, add --timeline with one of: ${others.join(', ')}`,
    )
  }
  return notes
}
