import { hasCode } from '../../../base/errors/errors.js'
import type { AppendRequest, AppendResponse } from '../../../wire/index.js'

type Origin = Pick<AppendRequest, 'topic' | 'partition' | 'producerId' | 'sequence'>

/**
 * Restores the order of a producer's concurrent appends. Each is resent on its own after a leader
 * change, so one can reach the new leader before its predecessor.
 */
export class AppendOrder {
  readonly #inFlight = new Map<string, Promise<AppendResponse>>()

  /** Calls `send`, and once more if the append overtook its predecessor on this member. */
  append(origin: Origin, send: () => Promise<AppendResponse>): Promise<AppendResponse> {
    const { topic, partition, producerId, sequence } = origin
    if (producerId === 0n) return send()
    const keyOf = (number: number) => `${partition}/${producerId}/${number}/${topic}`
    const previous = this.#inFlight.get(keyOf(sequence - 1))
    const sent = previous === undefined ? send() : sendAfter(previous, send)
    const key = keyOf(sequence)
    const forget = () => {
      if (this.#inFlight.get(key) === sent) this.#inFlight.delete(key)
    }
    this.#inFlight.set(key, sent)
    sent.then(forget, forget)
    return sent
  }
}

async function sendAfter(
  previous: Promise<AppendResponse>,
  send: () => Promise<AppendResponse>,
): Promise<AppendResponse> {
  try {
    return await send()
  } catch (error) {
    if (!hasCode(error, 'sequence-out-of-order')) throw error
    await previous.catch((failure: unknown) => {
      // The producer must resend both, so it gets the same temporary error for both.
      if (hasCode(failure, 'leader-failed', 'partition-leaderless')) throw failure
    })
    return send()
  }
}
