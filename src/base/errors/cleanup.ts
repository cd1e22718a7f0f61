import { isError } from '../runtime/realm.js'

/**
 * Rethrows the failure that came first. If a cleanup fails after the work or another cleanup has
 * failed, `using` and `AsyncDisposableStack` throw a `SuppressedError`, which has no `code`.
 */
export function throwFirstFailure(thrown: unknown): never {
  let first = thrown
  while (isSuppressedError(first)) first = first.suppressed
  throw first
}

/** Runs `work`, and then its cleanups in reverse order, even if some fail. Rejects with the first failure. */
export async function withCleanup<T>(
  work: (cleanup: AsyncDisposableStack) => Promise<T>,
): Promise<T> {
  try {
    await using cleanup = new AsyncDisposableStack()
    return await work(cleanup)
  } catch (thrown) {
    throwFirstFailure(thrown)
  }
}

function isSuppressedError(value: unknown): value is SuppressedError {
  return isError(value) && value.name === 'SuppressedError'
}
