// When a member that has a store, but not yet the cluster's data, opens its client ports.

import { type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import { pause } from '../../base/time/clock.js'
import { isPeerUrl, peerTimeouts } from '../../consensus/peers/index.js'
import { askPeer, openDescriber } from '../decide/ask-peers.js'
import { canServe } from '../decide/facts.js'
import type { OpenedData } from '../open/open-data.js'

const askIntervalMs = 250
const promotionPollMs = 20
/** A promotion usually takes less than a second. */
const promotionTimeoutMs = 5000

/** Tells the client ports whether a peer can serve, until this member has its data. */
export function observePeers(data: OpenedData): void {
  const { configuration, environment, store, peers, identity, clientPorts } = data
  if (store.gate.hasData || environment.network.listenWhileWaiting === undefined) return
  const signal = untilCleanup(data)
  const { requestTimeoutMs: timeoutMs } = peerTimeouts(configuration.electionTimeoutMs)
  const serving = new Set<string>()
  const isNeeded = () => !store.gate.hasData && !signal.aborted
  const poll = async (url: string) => {
    await pause(environment.clock, askIntervalMs, signal)
    if (!isNeeded()) return
    using describer = openDescriber(data, url)
    for (; isNeeded(); await pause(environment.clock, askIntervalMs, signal)) {
      if (canServe(await askPeer(data, url, describer, { timeoutMs, signal }))) serving.add(url)
      else serving.delete(url)
      clientPorts.observe(serving.size > 0)
    }
  }
  const others = peers.members.filter(({ id }) => id !== identity.memberId)
  for (const url of others.flatMap(({ peerUrls }) => peerUrls).filter(isPeerUrl)) {
    poll(url)
      .then(() => clientPorts.observe(false))
      .catch(data.fatalErrors.report)
  }
}

/**
 * Opens the client ports once the member can serve. A learner rejects most requests, so one that
 * is about to be promoted first waits for that.
 */
export async function openPortsWhenServing(data: OpenedData): Promise<void> {
  const { configuration, environment, store, start, clientPorts } = data
  const { clock } = environment
  const signal = untilCleanup(data)
  await new Promise<void>((resolve) => store.gate.whenOpen(resolve))
  if (start.kind === 'replace' || configuration.memberLimits.autoPromote) {
    const deadlineMs = clock.nowMs() + promotionTimeoutMs
    const isPending = () => clientPorts.isClosed && store.getRaftStatus().state === 'learner'
    while (!signal.aborted && isPending() && clock.nowMs() < deadlineMs) {
      await pause(clock, promotionPollMs, signal)
    }
  }
  await clientPorts.open()
}

function untilCleanup({ cleanup }: OpenedData): CancelSignal {
  const closing = new CancelSource()
  cleanup.defer(() => closing.abort(undefined))
  return closing
}
