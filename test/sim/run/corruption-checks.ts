import { abortable } from '../../../src/base/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors.js'
import { type Logger, silentLogger } from '../../../src/base/logger.js'
import { membersOf } from '../../../src/consensus/driver/index.js'
import { CorruptionCheck } from '../../../src/member/corruption-check.js'
import type { HashKVResponse } from '../../../src/wire/index.js'
import { Violation } from '../check/violation.js'
import type { ClientWorld } from './client-world.js'
import type { Serving } from './member.js'

const configuration = { beforeServing: false, compactionMs: 700, everythingMs: 1500 }
/** Long enough for writes, compactions and crashes to occur between two members' hashes. */
const maxDelayMs = 300

/**
 * Runs the server's corruption check in each incarnation of a member. No data is corrupt here, so
 * any alarm is a false positive.
 */
export class CorruptionChecks {
  /** The number of hashes exchanged between members. */
  answered = 0

  constructor(
    private readonly world: ClientWorld,
    private readonly broken: (error: unknown) => void,
  ) {}

  /** The check uses the process's clock, so it stops with the process. */
  start(memberId: bigint, { store, node, process }: Serving): void {
    const logger: Logger = {
      ...silentLogger,
      with: () => logger,
      error: (text, fields) =>
        this.broken(new Violation(`${memberId}: ${text}: ${fields?.members}`)),
    }
    const check = new CorruptionCheck({
      ...{ configuration, store, memberId, clock: process, logger },
      peerIds: () => membersOf(node.configuration).filter((id) => id !== memberId),
      hashOf: (id, revision, bypassCache, signal) =>
        abortable(this.ask(id, revision, bypassCache), signal).finally(process.nextTurn),
    })
    check.checkAfterStart()
  }

  private async ask(id: bigint, revision: number, bypassCache: boolean): Promise<HashKVResponse> {
    const { world } = this
    await world.wait(world.random.below(maxDelayMs))
    const member = world.members.find((each) => each.id === id)
    if (member?.serving === undefined) throw new MetastoreError('server-stopped')
    const { outcome, error } = await world.call(member, member.serving, (store) =>
      store.comparableHash(revision, { bypassCache }),
    )
    if (outcome === undefined) throw error ?? new MetastoreError('server-stopped')
    this.answered++
    return outcome
  }
}
