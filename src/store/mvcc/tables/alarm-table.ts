import { Alarm, type AlarmMember, AlarmType } from '../../../wire/index.js'
import { alarmRow } from '../rows/rows.js'
import type { Stage } from '../writes/stage.js'

/** All active alarms. Only applied entries change them, so they are the same on all members. */
export class AlarmTable {
  #alarms: readonly Alarm[] = []

  /** Ordered by kind, then by member. */
  get all(): readonly Alarm[] {
    return this.#alarms
  }

  /** The alarms of one kind as reported to clients, or all of them for NONE. */
  list(kind: number = AlarmType.NONE): AlarmMember[] {
    const asked = this.#alarms.filter((each) => kind === AlarmType.NONE || each.kind === kind)
    return asked.map((each) => ({ memberId: each.memberId, alarm: each.kind }))
  }

  /** Whether writes are blocked because it is unknown which member has the correct data. */
  get forbidChanges(): boolean {
    return this.#alarms.some(({ kind, memberStops }) => kind === AlarmType.CORRUPT && !memberStops)
  }

  /** Whether the member must stop because its data differs from the majority's. */
  stop(memberId: bigint): boolean {
    return this.#alarms.some((alarm) => alarm.memberStops && alarm.memberId === memberId)
  }

  /** The cluster-wide alarms, excluding those that only stop one member. */
  get concerningAll(): AlarmMember[] {
    const others = this.#alarms.filter(({ memberStops }) => !memberStops)
    return others.map(({ memberId, kind }) => ({ memberId, alarm: kind }))
  }

  has(kind: number): boolean {
    return this.#alarms.some((alarm) => alarm.kind === kind)
  }

  /** Replaces all alarms. `alarms` must be in row order. */
  replace(alarms: readonly Alarm[]): void {
    this.#alarms = alarms
  }

  /** Activates an alarm, replacing any with the same kind and member. NONE is ignored. */
  raise(stage: Stage, alarm: Alarm): void {
    if (alarm.kind === AlarmType.NONE) return
    const row = rowOf(alarm)
    stage.set(row, Alarm.encode(alarm))
    const others = this.#alarms.filter((each) => rowOf(each) !== row)
    this.#alarms = [...others, alarm].sort((left, right) => (rowOf(left) < rowOf(right) ? -1 : 1))
  }

  /** Deactivates an alarm. Returns false if it was not active. */
  end(stage: Stage, alarm: Pick<Alarm, 'kind' | 'memberId'>): boolean {
    const row = rowOf(alarm)
    const others = this.#alarms.filter((each) => rowOf(each) !== row)
    if (others.length === this.#alarms.length) return false
    stage.delete(row)
    this.#alarms = others
    return true
  }

  /** Clears the alarms that are waiting for less than `freeBytes` of space. */
  endAwaiting(stage: Stage, freeBytes: number): void {
    for (const alarm of this.#alarms) {
      if (alarm.awaitedBytes > 0 && alarm.awaitedBytes < freeBytes) this.end(stage, alarm)
    }
  }
}

function rowOf({ kind, memberId }: Pick<Alarm, 'kind' | 'memberId'>): string {
  return alarmRow(kind, memberId)
}
