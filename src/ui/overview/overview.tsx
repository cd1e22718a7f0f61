import { useState } from 'preact/hooks'
import { describeArchive } from '../../base/archive-summary.js'
import { formatBytes, formatCount, formatMs, formatRate } from '../base/format.js'
import { useLoaded, useRepeated, useSurroundings } from '../base/hooks.js'
import type { Member, RangeResponse, Status } from '../base/messages.js'
import { archiveOf, archiveProblems } from './archive.js'
import { Members, type MembersProps, nameOf, problemsOf, useMembers } from './members.js'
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
  const members = useMembers()
  if (status === undefined) return null
  return (
    <>
      <Health status={status} members={members} samples={samples} />
      <Plots samples={samples} />
      <div class="columns">
        <Members status={status} members={members} />
        <Storage status={status} />
      </div>
    </>
  )
}

function Health({ status, members, samples }: MembersProps & { readonly samples: Samples }) {
  const alarms = (status.errors ?? []).map((error) => describeAlarm(error, members, samples))
  const archive = archiveOf(members)
  const problems = [
    ...alarms,
    ...problemsOf(members),
    ...partitionProblems(samples),
    ...historyProblems(samples),
    ...(archive ? archiveProblems(archive) : []),
  ]
  const leader = members.find(({ ID }) => ID === status.leader)
  const lead = leader === undefined ? 'no leader' : `leader: ${nameOf(leader)}`
  const size = members.length === 1 ? '1 member' : `${members.length} members`
  return (
    <section class={problems.length === 0 ? 'health good' : 'health bad'}>
      <h1>{problems.length === 0 ? 'Healthy' : 'Needs attention'}</h1>
      {problems.map((problem) => (
        <p key={problem} role="alert">
          {problem}
        </p>
      ))}
      {/* Reserve the space to avoid a layout shift. */}
      <p>{members.length === 0 ? '\u00a0' : `${size} · ${lead} · term ${status.raftTerm}`}</p>
      {archive && <p>Continuous backup: {describeArchive(archive).join(' · ')}</p>}
    </section>
  )
}

const partitionTexts = [
  ['lost', 'lost: data is missing and cannot be rebuilt'],
  ['offline', 'offline'],
  ['under_replicated', 'under-replicated'],
  ['rebuilding', 'rebuilding a replica'],
] as const

function partitionProblems(samples: Samples): string[] {
  return partitionTexts.flatMap(([state, text]) => {
    const count = samples.partitions(state)
    if (count === 0) return []
    return `${formatCount(count)} ${count === 1 ? 'partition is' : 'partitions are'} ${text}.`
  })
}

function historyProblems({ excessHistoryBytes: bytes }: Samples): string[] {
  if (bytes === undefined) return []
  return [
    `History takes ${formatBytes(bytes)} of memory, more than the current keys. Set or shorten --auto-compaction-retention, for example to 1h.`,
  ]
}

/** The server writes alarms as `memberID:123 alarm:NOSPACE`. */
function describeAlarm(error: string, members: readonly Member[], samples: Samples): string {
  const [, id, alarm] = /^(?:memberID:(\d+) )?alarm:(\w+)$/.exec(error) ?? []
  if (alarm === undefined) return error.replace(/^etcdserver: /, '')
  const member = members.find(({ ID }) => ID === id)
  const at = member === undefined ? '' : ` (${nameOf(member)})`
  if (alarm === 'NOSPACE' && samples.memoryAlarms > 0) {
    return `Memory is full${at}: new data is rejected. Compact the history (--auto-compaction-retention), delete keys and compact, or add memory.`
  }
  if (alarm === 'NOSPACE') return `Storage quota exceeded${at}: new data is rejected.`
  if (alarm === 'CORRUPT') return `Data inconsistency detected${at}: all writes are rejected.`
  return `Alarm ${alarm}${at}`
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
