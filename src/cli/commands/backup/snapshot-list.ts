import type { Catalogue, Position, Timeline } from '../../../archive/format/index.js'
import {
  type Verification,
  verifyArchive,
  withTemporaryWorkspace,
} from '../../../archive/replay/index.js'
import type { KeyUsage } from '../../../archive/target/index.js'
import { escapeControls } from '../../../base/encoding/quoting.js'
import { formatLocalTime } from '../../../base/time/point-in-time.js'
import { checkStoredRecords } from '../../../extras/backup/stored-records.js'
import { counted, drained, formatTable, printLine, printProblem } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { type OpenArchive, withArchive, withTemporaryDirectory } from './open-archive.js'

/** Runs `metastore snapshot list`. With `--verify`, returns exit code 1 if there is any problem. */
export function listArchive(
  { operands: [location = ''], flags }: Subcommand<'snapshot list'>,
  process: CommandProcess,
): Promise<number> {
  const { stdout, stderr } = process
  const isJson = flags.json
  return withArchive(location, flags, process, async (archive) => {
    const { target, catalogue, signal, progress } = archive
    const problems = new Set<string>()
    const report = (problem: string) => {
      if (problems.has(problem)) return
      problems.add(problem)
      progress.clear()
      printProblem(stderr, problem.replaceAll('\n', ' '))
    }
    if (!isJson) for (const line of linesOf(catalogue)) printLine(stdout, line)
    for (const problem of catalogue.problems) report(problem)
    const verified = flags.verify ? await verify(archive, process, report) : undefined
    progress.clear()
    if (isJson) {
      const result = { location: target.locate(), ...jsonOf(catalogue), problems: [...problems] }
      printLine(stdout, JSON.stringify({ ...result, verified }))
    } else if (verified !== undefined) {
      const keys = (verified.keys ?? []).map((key, index) => keyLine(key, index, problems.size))
      for (const line of ['', ...keys, summaryOf(verified, problems.size)]) printLine(stdout, line)
    }
    await drained(stdout, signal)
    return verified !== undefined && problems.size > 0 ? 1 : 0
  })
}

function verify(
  { progress, ...archive }: OpenArchive,
  process: CommandProcess,
  onProblem: (problem: string) => void,
): Promise<Verification> {
  return withTemporaryDirectory(process, (directory) =>
    verifyArchive({
      ...archive,
      withWorkspace: (work) => withTemporaryWorkspace(directory, work),
      checkRecords: (name) => checkStoredRecords(archive.target, name, undefined),
      onProblem,
      onProgress: (done, total) => progress.showBar('verifying', done, total),
    }),
  )
}

function keyLine({ id, objects, example = '' }: KeyUsage, index: number, problems: number): string {
  const key = `key ${index + 1} (${id})`
  if (index === 0) return `${key}: current, needed by ${counted(objects, 'file')}`
  if (objects > 0)
    return `${key}: still needed by ${counted(objects, 'file')}, such as ${escapeControls(example)}`
  if (problems > 0) return `${key}: keep it until the problems are solved`
  return `${key}: not needed by this backup; files from snapshot save may still need it`
}

function summaryOf({ periods, snapshots, hashes }: Verification, problems: number): string {
  const checked = `checked ${counted(periods, 'period')} and ${counted(snapshots, 'snapshot')}`
  const outcome = problems === 0 ? 'no problems' : counted(problems, 'problem')
  return `${checked}: ${hashes} recorded ${hashes === 1 ? 'hash' : 'hashes'} matched, ${outcome}`
}

function jsonOf({ timelines, current, snapshots }: Catalogue) {
  const point = ({ revision, timeMs }: Position) => ({
    revision,
    time: timeMs > 0 ? new Date(timeMs).toISOString() : undefined,
  })
  return {
    timelines: timelines.map(({ id, clusterId, periods, gaps, lineage }) => ({
      id,
      parent: lineage?.parent || undefined,
      clusterId,
      periods: periods.map(({ first, last, bases, segments }) => ({
        first: point(first),
        last: point(last),
        snapshots: bases.map(({ snapshot }) => snapshot),
        segments,
      })),
      gaps: gaps.map(({ after, before }) => ({ after: point(after), before: point(before) })),
    })),
    currentTimeline: current?.timeline,
    snapshots: snapshots.map(({ name, dateMs }) => ({
      name,
      time: new Date(dateMs).toISOString(),
    })),
  }
}

function linesOf({ timelines, current, snapshots }: Catalogue): string[] {
  const sections = timelines.map(timelineLines)
  if (snapshots.length > 0) {
    const rows = snapshots.map(({ name, dateMs }) => [name, formatLocalTime(dateMs)])
    sections.push([
      'snapshots without continuous backup',
      ...formatTable([['FILE', 'TIME'], ...rows]),
    ])
  }
  if (current?.timeline !== undefined) {
    sections.push([escapeControls(`current timeline: ${current.timeline}`)])
  }
  return sections.flatMap((lines) => ['', ...lines]).slice(1)
}

const header = ['KIND', 'FROM', 'FROM TIME', 'TO', 'TO TIME', 'SNAPSHOTS', 'SEGMENTS']

function timelineLines({ id, clusterId, periods, gaps }: Timeline): string[] {
  const cellsOf = ({ revision, timeMs }: Position) => [
    revision,
    timeMs > 0 ? formatLocalTime(timeMs) : undefined,
  ]
  const rows = [
    ...periods.map(({ first, last, bases, segments }) => ({
      index: first.index,
      cells: ['period', ...[first, last].flatMap(cellsOf), bases.length, segments],
    })),
    ...gaps.map(({ after, before }) => ({
      index: after.index,
      cells: ['gap', ...[after, before].flatMap(cellsOf)],
    })),
  ].sort((one, other) => one.index - other.index)
  return [
    escapeControls(`timeline ${id} of cluster ${clusterId}`),
    ...formatTable([header, ...rows.map(({ cells }) => cells)]),
  ]
}
