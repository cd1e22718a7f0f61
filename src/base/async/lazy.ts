/**
 * Returns a function that loads a value on first use. After a failure it tries again, because the
 * cause may be temporary, such as running out of file descriptors.
 */
export function lazy<T>(load: () => Promise<T>): () => Promise<T> {
  let loading: Promise<T> | undefined
  return () => {
    loading ??= load().catch((error: unknown) => {
      loading = undefined
      throw error
    })
    return loading
  }
}
