import { useState } from 'preact/hooks'
import { formatBytes, formatCount, formatMs, formatRate } from '../base/format.js'
import { useLoaded, useRepeated, useSurroundings } from '../base/hooks.js'
import type { RangeResponse, Status } from '../base/messages.js'
import { Health } from './health.js'
import { Members, useCluster } from './members.js'
import type { Sample, Samples } from './metrics.js'
import { Plot } from './plot.js'

const sampleIntervalMs = 2000

export function Overview({ samples }: { readonly samples: Samples }) {
  const { server, status } = useSurroundings()
  const [, setRound] = useState(0)
  useRepeated(async () => {
    try {
      samples.add(await server.metrics(), Date.now())
      setRound((last) => last + 1)
    } catch {
      // The banner already reports connection errors.
    }
  }, sampleIntervalMs)
  const cluster = useCluster()
  if (status === undefined) return null
  return (
    <>
      <Health status={status} {...cluster} />
      <Plots samples={samples} />
      <div class="columns">
        <Members status={status} members={cluster.members} />
        <Storage status={status} />
      </div>
    </>
  )
}

function Plots({ samples }: { readonly samples: Samples }) {
  const { all } = samples
  const slow = all.at(-1)?.slowWatchers ?? 0
  const values = (name: keyof Sample) => all.map((sample) => sample[name])
  return (
    <section class="plots" aria-label="Metrics for this member over the last two minutes">
      <Plot title="Writes per second" values={values('writesPerSecond')} format={formatRate} />
      <Plot title="Reads per second" values={values('readsPerSecond')} format={formatRate} />
      <Plot
        title="Watchers"
        values={values('watchers')}
        format={formatCount}
        note={slow > 0 ? `${formatCount(slow)} slow` : undefined}
      />
      <Plot title="Leases" values={values('leases')} format={formatCount} />
      {samples.timesRequests && (
        <Plot title="Request latency" values={values('requestMs')} format={formatMs} />
      )}
      <Plot title="Apply latency" values={values('applyMs')} format={formatMs} />
      <Plot title="WAL fsync latency" values={values('syncMs')} format={formatMs} />
      <Plot title="DB size" values={values('sizeBytes')} format={formatBytes} />
    </section>
  )
}

function Storage({ status }: { readonly status: Status }) {
  const { server, revision } = useSurroundings()
  const { value: keys } = useLoaded(
    async () => {
      const all = { key: btoa('\0'), range_end: btoa('\0'), count_only: true }
      return (await server.call<RangeResponse>('kv/range', all)).count ?? '0'
    },
    [server],
    revision,
  )
  const size = Number(status.dbSize ?? 0)
  const quota = Number(status.dbSizeQuota ?? 0)
  return (
    <section class="card">
      <h2>Storage</h2>
      <dl>
        {keys !== undefined && <Fact name="Keys" value={formatCount(keys)} />}
        <Fact name="Revision" value={formatCount(revision)} />
        <Fact name="DB size (this member)" value={formatBytes(size)} />
        <Fact name="Quota" value={quota === 0 ? 'none' : formatBytes(quota)} />
        <Fact name="API" value={`etcd ${status.version}`} />
      </dl>
    </section>
  )
}

function Fact({ name, value }: { readonly name: string; readonly value: string }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  )
}
