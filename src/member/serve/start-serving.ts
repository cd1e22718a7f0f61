import type { ClientListener } from '../environment.js'
import type { OpenedData } from '../open/open-data.js'
import { CorruptionCheck } from '../report/corruption-check.js'
import { hasOnlyCopy, startsEmpty } from '../startup.js'
import { serveClients } from './serve-clients.js'

/** Serves clients, and starts the corruption checks and extras that run beside them. */
export async function startServing(data: OpenedData): Promise<ClientListener> {
  const { configuration, environment } = data
  await data.extras.admit(data)
  const check = startCorruptionCheck(data)
  const { beforeServing } = configuration.corruptionChecks
  if (beforeServing && !hasOnlyCopy(data.start)) await check.checkThisMember(environment.signal)
  const extras = data.extras.serve(data)
  const { host, topics, caughtUp } = await serveClients(data, extras)
  // A member with the only copy hashed it when it opened, if it has peers, and they get theirs from it.
  if (!startsEmpty(data.start.kind) && !hasOnlyCopy(data.start)) check.checkAfterStart()
  await extras.start(topics, caughtUp)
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
