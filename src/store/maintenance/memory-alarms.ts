import { type AlarmMember, AlarmType } from '../../wire/index.js'
import type { Members } from '../membership/members.js'

/**
 * A memory alarm is an ordinary NOSPACE alarm, so every release applies it. It is stored under an
 * alias of the member's ID, which keeps it apart from quota and manual alarms, even across a
 * restart or a backup. The alias is "mem" in ASCII followed by the ID's low 40 bits.
 */
const tag = 0x6d656dn
const idBits = 40

export function memoryAlarmId(memberId: bigint): bigint {
  return (tag << BigInt(idBits)) | BigInt.asUintN(idBits, memberId)
}

export function isMemoryAlarm({ memberId, alarm }: AlarmMember): boolean {
  return alarm === AlarmType.NOSPACE && memberId >> BigInt(idBits) === tag
}

/** The member that raised a memory alarm, or undefined if it is no longer in the cluster. */
export function ownerOf({ memberId }: AlarmMember, members: Members): bigint | undefined {
  return members.list().find(({ id }) => memoryAlarmId(id) === memberId)?.id
}

/** The alarms as clients see them: with real member IDs, and each one once. */
export function reportedAlarms(alarms: readonly AlarmMember[], members: Members): AlarmMember[] {
  const reported = alarms.filter((each) => !isMemoryAlarm(each))
  for (const each of alarms.filter(isMemoryAlarm)) {
    const memberId = ownerOf(each, members) ?? each.memberId
    if (reported.some((other) => other.memberId === memberId && other.alarm === each.alarm))
      continue
    reported.push({ memberId, alarm: each.alarm })
  }
  return reported
}
