import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { type Target, wrapReads } from '../../target/index.js'

/** The errors of the objects and folders that could not be read, by name. */
export type Unreadable = ReadonlyMap<string, MetastoreError>

/**
 * Runs `read` with a target on which an object that is denied, as in cold storage, counts as damaged,
 * so that the reader does without it where it can. If it cannot, the error has the target's code again.
 * Only for a reader that gets the same result from another file, or reports what it has not seen. Never
 * for one that carries on with less after damage, or that writes or deletes by what it finds.
 */
export async function skippingUnreadable<T>(
  target: Target,
  read: (target: Target, unreadable: Unreadable) => Promise<T>,
): Promise<T> {
  const unreadable = new Map<string, MetastoreError>()
  const asDamage = (name: string) => (cause: unknown) => {
    if (!hasCode(cause, 'backup-denied', 'backup-failed')) throw cause
    unreadable.set(name, cause)
    throw new MetastoreError('data-corrupt', cause.message, { cause })
  }
  const skipping = wrapReads(target, (name, call) => call().catch(asDamage(name)))
  try {
    return await read(skipping, unreadable)
  } catch (error) {
    if (!hasCode(error, 'data-corrupt')) throw error
    const cause = [...unreadable.values()].find(({ message }) => error.message.includes(message))
    throw cause === undefined ? error : new MetastoreError(cause.code, error.message, { cause })
  }
}
