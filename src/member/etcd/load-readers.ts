type Readers = typeof import('./etcd-state.js') & typeof import('./etcd-wal.js')

let loading: Promise<Readers> | undefined

/** Few starts need these modules. Only the first call takes real time, so a simulation makes it in advance. */
export function loadEtcdReaders(): Promise<Readers> {
  loading ??= Promise.all([import('./etcd-state.js'), import('./etcd-wal.js')]).then(
    ([state, wal]) => ({ ...state, ...wal }),
  )
  return loading
}
