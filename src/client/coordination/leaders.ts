import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { KeyValue } from '../../wire/index.js'
import { Retries, watchFirst } from '../concurrency/index.js'
import type { ClientConnection } from '../context.js'

/** Yields each version of the leader's key once, across outages, until `signal` aborts. */
export async function* watchLeaders(
  connection: ClientConnection,
  name: Buffer,
  signal: CancelSignal,
): AsyncGenerator<KeyValue, void> {
  const retries = new Retries(connection, signal)
  let last: KeyValue | undefined
  while (!signal.aborted) {
    try {
      for await (const { keyValue } of watchFirst(connection.calls, name, { signal })) {
        if (last !== undefined && isSameVersion(last, keyValue)) continue
        last = keyValue
        yield keyValue
      }
    } catch (error) {
      await retries.after(error)
    }
  }
}

/** A restore that does not raise the revision can reuse it for another value. */
function isSameVersion(a: KeyValue, b: KeyValue): boolean {
  return a.modRevision === b.modRevision && a.key.equals(b.key) && a.value.equals(b.value)
}
