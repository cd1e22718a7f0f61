import { MetastoreError } from '../base/errors/errors.js'
import { systemClock } from '../base/time/clock.js'
import { ProcessRef, withProcessRef } from '../base/time/process-ref.js'
import { type Client, textClient } from './client.js'
import { Closing } from './closing.js'
import { type ConnectOptions, remoteStoreOptions, type StoreOptions } from './connect-store.js'
import type { ClientConnection } from './context.js'
import { RemoteStore } from './transport/remote-store.js'
import { rpcWithProcessRef } from './transport/rpc.js'

/** A method's parameters are bivariant, so a fake of `connect` need not accept `undefined`. */
interface Connector {
  connect(endpoints: string | readonly string[] | undefined, options?: ConnectOptions): Client
}

/**
 * Creates a network client. It connects on first use, fails over between the endpoints, and does not keep the process
 * alive while idle.
 * @param endpoints One endpoint such as `127.0.0.1:2379`, or several members of one cluster, as an array or separated
 *   by commas. The type allows `undefined` so that an environment variable can be passed directly; it throws if unset.
 * @throws MetastoreError `configuration-invalid`
 */
export const connect: Connector['connect'] = (endpoints, options = {}) =>
  connectClient(endpoints, options)

/** Like {@link connect}, with the options that are not part of the API. */
export function connectClient(
  endpoints: string | readonly string[] | undefined,
  options: StoreOptions,
): Client {
  return textClient(connectionOf(remoteStoreOptions(endpoints, options)))
}

function connectionOf(storeOptions: ReturnType<typeof remoteStoreOptions>): ClientConnection {
  const closing = new Closing(systemClock)
  const store = new RemoteStore({
    ...storeOptions,
    givesAdvice: true,
    onRevoke: (revocation) => closing.waitFor(revocation),
  })
  const processRef = new ProcessRef()
  const disconnect = (): Promise<void> => {
    store.allowOnlyRevocations()
    const reason = new MetastoreError('client-closed')
    return closing.close(reason, async () => store.close())
  }
  const close = (): Promise<void> => processRef.during(closing.afterFarewells(disconnect))
  return {
    calls: withProcessRef(processRef, store),
    rpc: rpcWithProcessRef(processRef, store),
    clock: systemClock,
    processRef,
    wasReached: () => store.wasReached,
    timeoutMs: storeOptions.timeoutMs,
    closed: closing.signal,
    closing,
    duplicate: () => connectionOf(storeOptions),
    close,
  }
}
