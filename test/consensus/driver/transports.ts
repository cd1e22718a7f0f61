import type { PeerMessage, Transport } from '../../../src/consensus/driver/index.js'

/** Returns `inner` with some methods replaced. */
export function withOverrides(inner: Transport, own: Partial<Transport>): Transport {
  return {
    start: (receiver) => inner.start(receiver),
    send: (messages) => inner.send(messages),
    sendSnapshot: (...snapshot) => inner.sendSnapshot(...snapshot),
    sendRequest: (to, request, signal) => inner.sendRequest(to, request, signal),
    close: () => inner.close(),
    ...own,
  }
}

/** Wraps `inner` to record outgoing messages in `sent`. */
export function recording(inner: Transport, sent: PeerMessage[]): Transport {
  return withOverrides(inner, {
    send: (messages) => {
      sent.push(...messages)
      inner.send(messages)
    },
  })
}
