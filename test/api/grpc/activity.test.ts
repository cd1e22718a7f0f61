import { expect, test } from 'vitest'
import { ActivityLog } from '../../../src/api/activity/index.js'
import { clientAccounting } from '../../../src/api/grpc/activity.js'
import { inProcessPeer } from '../../../src/net/rpc/in-process-peer.js'
import { TopicsService } from '../../../src/wire/generated/services.js'
import { GetClientActivityRequest } from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'

test.each([
  [['no-space', '', ''], { writes: 1, writtenBytes: 500 }],
  [['no-space'], { writes: 0, writtenBytes: 0 }],
])('an AppendMany with the results %j counts as %j', (errorCodes, expected) => {
  const clock = new FakeClock()
  const log = new ActivityLog(clock)
  const hooks = clientAccounting(log, clock)(TopicsService.appendMany as never)
  const observer = hooks?.observeStream?.({ peer: inProcessPeer, caller: {} } as never)
  observer?.received({ topic: 'orders' }, 500)
  for (const errorCode of errorCodes) observer?.sent({ results: [{ errorCode }] }, 10)
  expect(log.report(GetClientActivityRequest.create()).total).toMatchObject(expected)
})
