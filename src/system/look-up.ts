import { systemClock } from '../base/time/clock.js'
import { NameResolver } from '../net/dns/index.js'

/** Returns the addresses of a host name. Rejects if there are none, or once `signal` aborts. */
export async function lookUp(host: string, signal?: AbortSignal): Promise<readonly string[]> {
  const resolver = new NameResolver(systemClock)
  const close = () => resolver.close()
  signal?.addEventListener('abort', close)
  try {
    return await resolver.addressesOf(host)
  } finally {
    signal?.removeEventListener('abort', close)
    close()
  }
}
