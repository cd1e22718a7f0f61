import { alarmText } from '../../api/grpc/index.js'
import { toHexId } from '../../base/ids.js'
import type { LogFields, Logger } from '../../base/logging/logger.js'
import type { MemberInfo } from '../../store/index.js'
import { type AlarmMember, AlarmType } from '../../wire/index.js'

/** The `hint` field of the log lines about a lack of space. */
export const spaceHint = 'run "metastore top" to see which prefixes take the space'

/** Logs alarm and membership changes. */
export class ClusterLog {
  readonly #logger: Logger
  #members: readonly MemberInfo[] | undefined

  constructor(logger: Logger) {
    this.#logger = logger.with({ caller: 'member/report/cluster-log.ts' })
  }

  alarms(alarms: readonly AlarmMember[], forbidWrites: boolean): void {
    const lacksSpace = alarms.some(({ alarm }) => alarm === AlarmType.NOSPACE)
    const fields = { alarms: alarms.map(alarmText), ...(lacksSpace && { hint: spaceHint }) }
    if (alarms.length === 0) this.#logger.info('all alarms cleared')
    else if (forbidWrites) this.#logger.warn('alarms are active; writes are rejected', fields)
    else this.#logger.warn('corrupt members are stopped; writes are still accepted', fields)
  }

  /**
   * Logs the difference from the previous call, which also covers changes that arrive in a
   * snapshot.
   */
  members(members: readonly MemberInfo[]): void {
    const before = this.#members ?? members
    this.#members = members
    for (const member of members) {
      const earlier = before.find(({ id }) => id === member.id)
      if (earlier === undefined) this.#added(member, members)
      else this.#changed(member, earlier)
    }
    for (const member of before) {
      if (members.every(({ id }) => id !== member.id)) this.#log('removed member', member)
    }
  }

  healed({ id, name }: MemberInfo, replaced: MemberInfo | undefined): void {
    const replacedId = replaced && toHexId(replaced.id)
    const fields = { memberId: toHexId(id), name, ...(replacedId && { replacedId }) }
    const message = replaced?.isLearner
      ? 'learner caught up and replaced another learner'
      : 'learner caught up and was promoted automatically'
    this.#logger.info(message, fields)
  }

  #added(member: MemberInfo, members: readonly MemberInfo[]): void {
    const replaced = members.find(({ id }) => id === member.replaces)
    const fields = replaced && { replacedId: toHexId(replaced.id), replacedName: replaced.name }
    this.#log(replaced ? 'added member to replace another' : 'added member', member, fields)
  }

  #changed(member: MemberInfo, earlier: MemberInfo): void {
    if (earlier.peerUrls.join() !== member.peerUrls.join()) this.#log('updated member', member)
    if (earlier.isLearner && !member.isLearner) this.#log('promoted member', member)
  }

  #log(message: string, { id, name, peerUrls, isLearner }: MemberInfo, more?: LogFields): void {
    this.#logger.info(message, { memberId: toHexId(id), name, peerUrls, isLearner, ...more })
  }
}
