// Turns snapshots of the reports and the settings into a list of instances. It does no I/O.

import {
  type InstanceReport,
  markOf,
  type ParsedReport,
  type PrefixMark,
  parseReport,
} from '../../../base/instances/instance-report.js'
import {
  type InstanceState,
  isSameMark,
  judgeInstance,
  type StoredPrefix,
} from '../../../base/instances/instance-state.js'
import type { PrefixEntry } from '../../../client/index.js'

export interface Instance {
  /** The key of its report. */
  readonly key: string
  readonly report: InstanceReport
  readonly state: InstanceState
}

/** The instances at one revision. */
export interface Survey {
  readonly revision: number
  readonly instances: readonly Instance[]
  readonly skipped: Reports['skipped']
}

export interface Reports {
  readonly found: readonly { key: string; report: InstanceReport; writtenAt: number }[]
  readonly skipped: readonly { key: string; problem: string }[]
}

/** Snapshots share the entries of unchanged keys. */
const parsedEntries = new WeakMap<PrefixEntry, ParsedReport>()

export function readReports(entries: readonly PrefixEntry[]): Reports {
  const found: Reports['found'][number][] = []
  const skipped: Reports['skipped'][number][] = []
  for (const entry of entries) {
    const parsed = parsedEntries.get(entry) ?? parseEntry(entry)
    parsedEntries.set(entry, parsed)
    const key = entry.key.toString()
    if ('problem' in parsed) skipped.push({ key, problem: parsed.problem })
    else found.push({ key, report: parsed.report, writtenAt: entry.modRevision })
  }
  return { found, skipped }
}

function parseEntry({ value, isLeased }: PrefixEntry): ParsedReport {
  const parsed = parseReport(value.toString())
  // An import or a mirror can leave a copy, which no instance would ever update.
  return 'report' in parsed && !isLeased ? { problem: 'not attached to a lease' } : parsed
}

interface Observed extends StoredPrefix {
  readonly unleased: PrefixMark
}

/** Judges successive snapshots. They must come from one history, so a reload needs a new one. */
export class Surveyor {
  #previous = new Map<string, Observed>()

  /** `settings` has the keys under each prefix that may be read. */
  survey(
    revision: number,
    { found, skipped }: Reports,
    settings: ReadonlyMap<string, readonly PrefixEntry[]>,
  ): Survey {
    const observed = new Map<string, Observed>()
    const observe = (prefix: string, exact = false): Observed | undefined => {
      const id = `${exact}:${prefix}`
      const layer = settings.get(prefix)
      if (layer === undefined || observed.has(id)) return observed.get(id)
      const entries = exact ? layer.filter(({ key }) => key.equals(Buffer.from(prefix))) : layer
      const unleased = markOf(entries.filter(({ isLeased }) => !isLeased))
      const before = this.#previous.get(id)
      const settledAt =
        before && isSameMark(unleased, before.unleased) ? before.settledAt : revision
      observed.set(id, { mark: markOf(entries), unleased, settledAt })
      return observed.get(id)
    }
    const instances = found.map(({ key, report, writtenAt }) => {
      const stored = report.prefixes.map((prefix) => observe(prefix, report.exact))
      return { key, report, state: judgeInstance(report, writtenAt, stored) }
    })
    this.#previous = observed
    return { revision, instances, skipped }
  }
}
