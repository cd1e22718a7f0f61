import { MetastoreError } from '../../base/errors.js'
import type { RaftNode } from '../../consensus/driver/index.js'
import { AlarmAction, AlarmRequest, AlarmResponse, AlarmType } from '../../wire/index.js'
import type { Proposer } from '../proposer.js'
import type { Headers, ReplicatedState } from '../replicated-state.js'
import type { CallOptions } from '../store.js'

export interface AlarmsParts {
  readonly state: ReplicatedState
  readonly node: Pick<RaftNode, 'readIndex'>
  readonly headers: Headers
  readonly proposer: Proposer
}

const knownActions: readonly number[] = Object.values(AlarmAction)
const knownKinds: readonly number[] = Object.values(AlarmType)

/** Lists, raises and clears alarms on request. */
export class Alarms {
  readonly #parts: AlarmsParts

  constructor(parts: AlarmsParts) {
    this.#parts = parts
  }

  /** See {@link Store.alarm}. */
  async alarm(init: Partial<AlarmRequest>, options?: CallOptions): Promise<AlarmResponse> {
    const request = AlarmRequest.create(init)
    check(request)
    if (request.action !== AlarmAction.GET) {
      return this.#parts.proposer.propose({ alarm: request }, options)
    }
    await this.#parts.node.readIndex(options)
    const alarms = this.#parts.state.keyValues.alarms.list(request.alarm)
    return AlarmResponse.create({ header: this.#parts.headers.now(), alarms })
  }
}

function check({ action, alarm }: AlarmRequest): void {
  if (!knownActions.includes(action)) {
    const message = `unknown alarm action ${action}: expected GET (0), ACTIVATE (1) or DEACTIVATE (2)`
    throw new MetastoreError('unknown-alarm', message)
  }
  if (!knownKinds.includes(alarm)) {
    const message = `unknown alarm ${alarm}: expected NONE (0), NOSPACE (1) or CORRUPT (2)`
    throw new MetastoreError('unknown-alarm', message)
  }
}
