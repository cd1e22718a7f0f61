// Keeps count of the instances that vanish during a wait, since the change may have killed them.

import { hasCode } from '../../base/errors/errors.js'
import type { KeyValue } from '../../wire/index.js'
import { hasSamePrefixes, reportFolderOf } from '../fleet/fleets.js'
import { hasLeftCleanly, parseReport } from '../fleet/instance-report.js'
import type { Instance, InstanceSurvey } from '../fleet/survey.js'
import type { InstancesStore } from './follow-instances.js'

interface Attendee {
  /** As it was last seen running. */
  instance: Instance
  /** The number of the survey in which it first appeared, from 0. */
  readonly arrival: number
  presence: 'present' | 'left' | 'vanished'
  /** The revision at which its report was created, once that matters. */
  createdAt?: number
}

export class Attendance {
  readonly #store: InstancesStore
  readonly #attendees = new Map<string, Attendee>()
  #surveys = 0
  #revision = 0

  constructor(store: InstancesStore) {
    this.#store = store
  }

  /** Those that are gone without having left cleanly. */
  get vanished(): Instance[] {
    return this.#having('vanished').map(({ instance }) => instance)
  }

  /** The vanished instances that have no replacement. One instance replaces at most one. */
  get missing(): Instance[] {
    const spare = new Set(this.#attendees.values())
    const takes = (gone: Attendee, fits: typeof replaces): boolean => {
      const found = [...spare].find((each) => isAlike(each, gone) && fits(each, gone))
      return found !== undefined && spare.delete(found)
    }
    return this.#having('vanished')
      .filter((gone) => !takes(gone, restarts))
      .filter((gone) => !takes(gone, replaces))
      .map(({ instance }) => instance)
  }

  /** Takes each survey of the wait. After a failure, the next call catches up. */
  async take({ revision, instances, departed }: InstanceSurvey): Promise<void> {
    const listed = new Map([...instances, ...departed].map((each) => [each.key, each]))
    for (const [key, instance] of listed) {
      if (instance.report.exited) continue
      const known = this.#attendees.get(key) ?? { arrival: this.#surveys }
      this.#attendees.set(key, { ...known, instance, presence: 'present' })
    }
    for (const attendee of this.#having('present')) {
      const { key } = attendee.instance
      const report = listed.get(key)?.report ?? (await this.#lastReport(key, revision))
      if (listed.has(key) && !report?.exited) continue
      attendee.presence = report && hasLeftCleanly(report) ? 'left' : 'vanished'
    }
    const hosts = new Set(this.vanished.map(({ report }) => report.host))
    for (const attendee of this.#having('present')) {
      const { key, report } = attendee.instance
      if (!hosts.has(report.host)) continue
      attendee.createdAt ??= (await this.#read(key, revision))?.createRevision ?? 0
    }
    this.#surveys++
    this.#revision = revision
  }

  #having(presence: Attendee['presence']): Attendee[] {
    return [...this.#attendees.values()].filter((each) => each.presence === presence)
  }

  /** A last report may exist for only one revision, and surveys can skip some. */
  async #lastReport(key: string, goneAt: number): Promise<Instance['report'] | undefined> {
    let low = this.#revision
    let high = goneAt
    let last: KeyValue | undefined
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2)
      const found = await this.#read(key, middle)
      if (found) {
        low = middle
        last = found
      } else high = middle
    }
    const parsed = last && parseReport(last.value.toString())
    return parsed && 'report' in parsed ? parsed.report : undefined
  }

  async #read(key: string, revision: number): Promise<KeyValue | undefined> {
    try {
      return (await this.#store.range({ key: Buffer.from(key), revision })).kvs[0]
    } catch (error) {
      if (hasCode(error, 'compacted')) return undefined
      throw error
    }
  }
}

function isAlike({ instance: a }: Attendee, { instance: b }: Attendee): boolean {
  return hasSamePrefixes(a.report, b.report) && reportFolderOf(a.key) === reportFolderOf(b.key)
}

/** The report of a process that was killed just before the wait stays until its lease expires. */
function restarts({ instance, createdAt = 0 }: Attendee, gone: Attendee): boolean {
  return instance.report.host === gone.instance.report.host && createdAt > gone.instance.writtenAt
}

function replaces({ arrival }: Attendee, gone: Attendee): boolean {
  return arrival > gone.arrival
}
