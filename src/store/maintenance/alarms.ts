import { MetastoreError } from '../../base/errors.js'
import { AlarmAction, AlarmRequest, AlarmResponse, AlarmType } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import type { CallOptions } from '../store.js'

const knownActions: readonly number[] = Object.values(AlarmAction)
const knownKinds: readonly number[] = Object.values(AlarmType)

/** Lists, raises or clears alarms. See {@link Store.alarm}. */
export async function handleAlarm(
  { state, node, headers, proposer }: StoreContext,
  init: Partial<AlarmRequest>,
  options?: CallOptions,
): Promise<AlarmResponse> {
  const request = AlarmRequest.create(init)
  check(request)
  if (request.action !== AlarmAction.GET) return proposer.propose({ alarm: request }, options)
  await node.readIndex(options)
  const alarms = state.keyValues.alarms.list(request.alarm)
  return AlarmResponse.create({ header: headers.now(), alarms })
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
