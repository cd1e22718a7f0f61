/** One data point. Durations are averages, undefined if nothing was measured. */
export interface Sample {
  readonly writesPerSecond: number | undefined
  readonly readsPerSecond: number | undefined
  readonly requestMs: number | undefined
  readonly applyMs: number | undefined
  readonly syncMs: number | undefined
  readonly watchers: number
  readonly slowWatchers: number
  readonly leases: number
  readonly sizeBytes: number
}

/** Two minutes, with a sample every 2 s. */
const maxSamples = 60

/** Sums Prometheus counters across labels and converts them to rates. */
export class Samples {
  #samples: readonly Sample[] = []
  #last: { readonly atMs: number; readonly sums: ReadonlyMap<string, number> } | undefined

  get all(): readonly Sample[] {
    return this.#samples
  }

  /** Request durations are only reported with `--metrics extensive`. */
  get timesRequests(): boolean {
    return this.#last?.sums.has(`${request}_count`) ?? false
  }

  add(text: string, atMs: number): void {
    const sums = sumsOf(text)
    // Counters reset when the member restarts.
    const before = this.#last?.sums.get(startedAt) === sums.get(startedAt) ? this.#last : undefined
    this.#last = { atMs, sums }
    const grown = (name: string) => sumOf(sums, name) - sumOf(before?.sums ?? sums, name)
    const perSecond = (count: number) => before && (count * 1000) / (atMs - before.atMs)
    const averageMs = (name: string) => {
      const count = grown(`${name}_count`)
      return count > 0 ? (grown(`${name}_sum`) / count) * 1000 : undefined
    }
    const sample = {
      writesPerSecond: perSecond(grown('etcd_mvcc_put_total') + grown('etcd_mvcc_delete_total')),
      readsPerSecond: perSecond(grown('etcd_mvcc_range_total')),
      requestMs: averageMs(request),
      applyMs: averageMs('etcd_server_apply_duration_seconds'),
      syncMs: averageMs('etcd_disk_wal_fsync_duration_seconds'),
      watchers: sumOf(sums, 'etcd_debugging_mvcc_watcher_total'),
      slowWatchers: sumOf(sums, 'etcd_debugging_mvcc_slow_watcher_total'),
      leases: sumOf(sums, 'metastore_leases'),
      sizeBytes: sumOf(sums, 'etcd_mvcc_db_total_size_in_bytes'),
    }
    this.#samples = [...this.#samples, sample].slice(-maxSamples)
  }
}

const startedAt = 'process_start_time_seconds'
const request = 'grpc_server_handling_seconds'

function sumOf(sums: ReadonlyMap<string, number>, name: string): number {
  return sums.get(name) ?? 0
}

function sumsOf(text: string): Map<string, number> {
  const sums = new Map<string, number>()
  for (const [line, name = '', value] of text.matchAll(/^(\w+)(?:\{.*\})? (\S+)$/gm)) {
    // Watch and lock durations depend on clients, so exclude them.
    const isOfKeys = line.includes('"etcdserverpb.KV"') && line.includes('"unary"')
    if (name.startsWith(request) && !isOfKeys) continue
    sums.set(name, (sums.get(name) ?? 0) + Number(value))
  }
  return sums
}
