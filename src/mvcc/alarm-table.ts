import { Alarm, type AlarmMember, AlarmType } from '../wire/index.js'
import { alarmRow } from './rows/rows.js'
import type { Stage } from './writes/stage.js'

/** All active alarms. Only applied entries change them, so they are the same on all members. */
export class AlarmTable {
  #alarms: readonly Alarm[] = []

  /** Ordered by kind, then by member. */
  get all(): readonly Alarm[] {
    return this.#alarms
  }

  /** The alarms of one kind, as clients see them. NONE: of all kinds. */
  list(kind: number = AlarmType.NONE): AlarmMember[] {
    const asked = this.#alarms.filter((each) => kind === AlarmType.NONE || each.kind === kind)
    return asked.map((each) => ({ memberId: each.memberId, alarm: each.kind }))
  }

  /** Whether nothing may change, because nobody knows which member has the right data. */
  get forbidChanges(): boolean {
    return this.#alarms.some(({ kind, memberStops }) => kind === AlarmType.CORRUPT && !memberStops)
  }

  /** Whether the data of this member differs from that of the others, so that it has to stop. */
  stop(memberId: bigint): boolean {
    return this.#alarms.some((alarm) => alarm.memberStops && alarm.memberId === memberId)
  }

  /** The alarms because of which this member cannot do all its work, unlike those of members that have stopped. */
  get concerningAll(): AlarmMember[] {
    const others = this.#alarms.filter(({ memberStops }) => !memberStops)
    return others.map(({ memberId, kind }) => ({ memberId, alarm: kind }))
  }

  has(kind: number): boolean {
    return this.#alarms.some((alarm) => alarm.kind === kind)
  }

  /** Puts these alarms, which are in the order of their rows, in the place of all others. */
  replace(alarms: readonly Alarm[]): void {
    this.#alarms = alarms
  }

  /** Activates an alarm. It replaces one of the same kind and member. An alarm of the kind NONE is ignored. */
  raise(stage: Stage, alarm: Alarm): void {
    if (alarm.kind === AlarmType.NONE) return
    const row = rowOf(alarm)
    stage.set(row, Alarm.encode(alarm))
    const others = this.#alarms.filter((each) => rowOf(each) !== row)
    this.#alarms = [...others, alarm].sort((left, right) => (rowOf(left) < rowOf(right) ? -1 : 1))
  }

  /** Deactivates an alarm. Answers false if there is none. */
  end(stage: Stage, alarm: Pick<Alarm, 'kind' | 'memberId'>): boolean {
    const row = rowOf(alarm)
    const others = this.#alarms.filter((each) => rowOf(each) !== row)
    if (others.length === this.#alarms.length) return false
    stage.delete(row)
    this.#alarms = others
    return true
  }

  /** Deactivates the alarms that wait for less room than there is now. */
  endAwaiting(stage: Stage, freeBytes: number): void {
    for (const alarm of this.#alarms) {
      if (alarm.awaitedBytes > 0 && alarm.awaitedBytes < freeBytes) this.end(stage, alarm)
    }
  }
}

function rowOf({ kind, memberId }: Pick<Alarm, 'kind' | 'memberId'>): string {
  return alarmRow(kind, memberId)
}
