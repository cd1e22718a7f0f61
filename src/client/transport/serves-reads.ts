import { CancelSource } from '../../base/async/cancel-signal.js'
import { isStaleAuth } from '../../base/errors/error-kinds.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { KvService } from '../../wire/generated/services.js'
import { RangeRequest } from '../../wire/index.js'
import { callOn, type Link } from './channel.js'
import { responseOf } from './open-call.js'

/** Time is counted in ticks, so that a pause of this process is not held against the server. */
const tickMs = 100
const maxTicks = 10

/** Whether a server completes a linearizable read within a second, and so keeps up with its cluster. */
export async function servesReads(link: Link, key: Buffer, clock: Clock): Promise<boolean> {
  const request = RangeRequest.encode(RangeRequest.create({ key, countOnly: true }))
  const done = new CancelSource()
  const result = responseOf(callOn(link, KvService.range.path, request), done)
    .then(
      () => true,
      (error: unknown) => isStaleAuth(error, 'password'),
    )
    .finally(() => done.abort(undefined))
  for (let tick = 0; tick < maxTicks; tick++) await pause(clock, tickMs, done)
  done.abort(undefined)
  return result
}
