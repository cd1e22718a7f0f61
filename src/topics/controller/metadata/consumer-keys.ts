import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { offsetKeeper, program } from '../../../base/caller.js'
import { pause } from '../../../base/time/clock.js'
import { holdsOffsets } from '../../../domain/keys/client-keys.js'
import { offsetsFolder } from '../../../domain/keys/consumer-offsets.js'
import { isAtRevision } from '../../../wire/index.js'
import type { BrokerContext } from '../context.js'
import { put, txn } from './requests.js'

type Parts = Pick<BrokerContext, 'store' | 'clock'>

const keysPerPage = 1_000
const pagePauseMs = 10
const zeroByte = Buffer.from([0])

/** Any prefix can be a client's namespace, so this reads the names of all keys. */
export async function* offsetKeys(
  { store, clock }: Parts,
  signal: CancelSignal,
): AsyncGenerator<Buffer> {
  const page = { rangeEnd: zeroByte, limit: keysPerPage, keysOnly: true, serializable: true }
  for (let from = zeroByte; ;) {
    const { kvs, more } = await store.range({ ...page, key: from }, { signal, caller: program })
    yield* kvs.map(({ key }) => key).filter((key) => key.includes(offsetsFolder))
    const last = kvs.at(-1)
    if (!more || last === undefined) return
    from = Buffer.concat([last.key, zeroByte])
    await pause(clock, pagePauseMs, signal)
    if (signal.aborted) throw signal.reason
  }
}

/** @param update returns undefined to leave the value as it is */
export async function updateOffsets(
  { store }: Parts,
  key: Buffer,
  update: (value: string) => string | undefined,
  signal: CancelSignal,
): Promise<void> {
  for (;;) {
    const [found] = (await store.range({ key }, { signal, caller: program })).kvs
    // Anything else is a setting, whose schema could reject the update.
    if (found === undefined || !holdsOffsets(found)) return
    const updated = update(found.value.toString())
    if (updated === undefined) return
    const request = txn(
      [isAtRevision(key, found.modRevision)],
      [put(key, Buffer.from(updated), found.lease)],
    )
    if ((await store.txn(request, { signal, caller: offsetKeeper })).succeeded) return
  }
}
