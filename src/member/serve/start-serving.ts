import { Backups } from '../backup/backups.js'
import { publishAsSeed } from '../backup/publish-recovery.js'
import type { ClientListener } from '../environment.js'
import type { OpenedData } from '../open/open-data.js'
import { CorruptionCheck } from '../report/corruption-check.js'
import { hasOnlyCopy, startsEmpty } from '../startup.js'
import { beginSeeding, concludeRecovery, finishSeeding } from './seed-cluster.js'
import { serveClients } from './serve-clients.js'

/** Serves clients, and starts the corruption checks and backups that run beside them. */
export async function startServing(data: OpenedData): Promise<ClientListener> {
  const { configuration, environment, backupTarget } = data
  await beginSeeding(data)
  await Promise.all([publishAsSeed(data), data.fence.guard(data.store)])
  const check = startCorruptionCheck(data)
  const { beforeServing } = configuration.corruptionChecks
  if (beforeServing && !hasOnlyCopy(data.start)) await check.checkThisMember(environment.signal)
  const backups =
    configuration.backups && backupTarget && new Backups(data, configuration.backups, backupTarget)
  const { host, topics, caughtUp } = await serveClients(data, backups)
  // A member with the only copy hashed it when it opened, if it has peers, and they get theirs from it.
  if (!startsEmpty(data.start.kind) && !hasOnlyCopy(data.start)) check.checkAfterStart()
  backups?.start(topics)
  await finishSeeding(data, topics)
  concludeRecovery(data, caughtUp)
  return host
}

function startCorruptionCheck(data: OpenedData): CorruptionCheck {
  const { configuration, cleanup, store, peers } = data
  const { clock, logger } = data.environment
  const { memberId } = data.identity
  const check = new CorruptionCheck({
    configuration: configuration.corruptionChecks,
    store,
    memberId,
    clock,
    logger,
    peerIds: () => peers.members.map(({ id }) => id).filter((id) => id !== memberId),
    hashOf: (...asked) => peers.requests.hashOf(...asked),
  })
  cleanup.defer(() => check.close())
  return check
}
