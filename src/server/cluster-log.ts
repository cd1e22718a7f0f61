import { alarmText } from '../api/index.js'
import { toHexId } from '../base/ids.js'
import type { Logger } from '../base/logger.js'
import type { MemberInfo } from '../store/index.js'
import type { AlarmMember } from '../wire/index.js'

/** Writes to the log what this member learns of alarms and of the members. */
export class ClusterLog {
  readonly #logger: Logger

  constructor(logger: Logger) {
    this.#logger = logger.with({ caller: 'server/cluster-log.ts' })
  }

  alarms(alarms: readonly AlarmMember[], forbidWrites: boolean): void {
    const fields = { alarms: alarms.map(alarmText) }
    if (alarms.length === 0) this.#logger.info('the last alarm has ended')
    else if (forbidWrites) this.#logger.warn('alarms stand, which forbid writes', fields)
    else this.#logger.warn('members with damaged data are stopped; writes go on', fields)
  }

  healed({ id, name }: MemberInfo, replaced: MemberInfo | undefined): void {
    const replacedId = replaced && toHexId(replaced.id)
    const fields = { memberId: toHexId(id), name, ...(replacedId && { replacedId }) }
    this.#logger.info('a learner has caught up, and has a vote now', fields)
  }
}
