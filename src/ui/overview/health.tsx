import { describeArchive } from '../../domain/problems/archive-summary.js'
import { isBackupEncrypted } from '../../domain/problems/backup-encryption.js'
import { byKind, type Problem } from '../../domain/problems/kinds.js'
import type { Status } from '../base/messages.js'
import { archiveOf } from './archive.js'
import { type Cluster, nameOf } from './members.js'

export function Health({ status, members, problems }: Cluster & { readonly status: Status }) {
  const archive = archiveOf(members)
  const isEncrypted = isBackupEncrypted(members.map(({ response }) => response))
  const leader = members.find(({ ID }) => ID === status.leader)
  const lead = leader === undefined ? 'no leader' : `leader: ${nameOf(leader)}`
  const size = members.length === 1 ? '1 member' : `${members.length} members`
  const [heading, tone] = verdictOf(problems)
  return (
    <section class={`health ${tone}`}>
      <h1>{heading}</h1>
      {/* Reserve the space to avoid a layout shift. */}
      <p>{members.length === 0 ? '\u00a0' : `${size} · ${lead} · term ${status.raftTerm}`}</p>
      {archive && <p>Continuous backup: {describeArchive(archive).join(' · ')}</p>}
      {isEncrypted !== undefined && (
        <p>Backups are {isEncrypted ? 'encrypted' : 'not encrypted'}</p>
      )}
      {problems instanceof Error ? <p>{problems.message}</p> : <Problems all={problems ?? []} />}
    </section>
  )
}

function verdictOf(problems: Cluster['problems']): [heading: string, tone: string] {
  if (problems === undefined) return ['Checking…', 'unknown']
  if (problems instanceof Error) return ['Health unknown', 'unknown']
  return problems.length === 0 ? ['Healthy', 'good'] : ['Needs attention', 'bad']
}

function Problems({ all }: { readonly all: readonly Problem[] }) {
  return (
    <>
      {byKind(all).map(({ id, severity, title, details, remedy }) => (
        <div key={id} role="alert">
          <strong>{title}</strong>{' '}
          <span class={severity === 'critical' ? 'tag bad' : 'tag'}>{severity}</span>
          {details.map((detail) => (
            <p key={detail}>{detail}</p>
          ))}
          <p>
            {remedy.split('`').map((part, at) => (at % 2 ? <code key={part}>{part}</code> : part))}
          </p>
        </div>
      ))}
    </>
  )
}
