import { useState } from 'preact/hooks'
import { formatSeconds } from '../../base/time/durations.js'
import type { Problem } from '../../domain/problems/kinds.js'
import { formatBytes, formatCount, formatId } from '../base/format.js'
import { useLoaded, useRepeated, useSurroundings } from '../base/hooks.js'
import type {
  CertificateStatus,
  ClusterStatus,
  Member,
  MemberStatus,
  Status,
} from '../base/messages.js'
import { noResponse } from '../base/server.js'

const askIntervalMs = 5000
/** Lag below this is normal and not shown. */
const unworthyLag = 1000

/** A member and its reported status. */
export interface KnownMember extends Member {
  /** Undefined until the first poll. */
  readonly response: MemberStatus | undefined
}

export interface Cluster {
  /** Sorted by name. Empty while this member does not respond. */
  readonly members: readonly KnownMember[]
  /** Undefined before the first poll, and an error if the last one failed. */
  readonly problems: readonly Problem[] | Error | undefined
}

export function useCluster(): Cluster {
  const { server, status, isConnected } = useSurroundings()
  const { value: members = [], reload } = useLoaded(async () => {
    const response = await server.call<{ members?: Member[] }>('cluster/member/list')
    // Without a login, --anonymous-client-urls lists members that have no ID.
    const identified = (response.members ?? []).filter(({ ID }) => ID !== undefined)
    return identified.toSorted((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1))
  }, [server, status?.leader])
  const [responses, setResponses] = useState<readonly MemberStatus[]>([])
  const [problems, setProblems] = useState<Cluster['problems']>()
  useRepeated(async () => {
    try {
      const response = await server.call<ClusterStatus>('metastore/cluster/status')
      setResponses(response.members ?? [])
      setProblems(response.problems?.findings ?? [])
    } catch (error) {
      setProblems(error as Error)
    }
    // A change of membership has no revision.
    reload()
  }, askIntervalMs)
  if (!isConnected) return { members: [], problems: noResponse() }
  const known = members.map((member) => ({
    ...member,
    response: responses.find(({ member_id }) => member_id === member.ID),
  }))
  return { members: known, problems }
}

export interface MembersProps {
  readonly status: Status
  readonly members: readonly KnownMember[]
}

export function Members({ status, members }: MembersProps) {
  const leader = members.find(({ ID }) => ID === status.leader)
  const lastIndex = Number(leader?.response?.status?.raftIndex ?? 0)
  return (
    <section class="card">
      <h2>Members</h2>
      <ul class="members">
        {members.map((member) => (
          <li key={member.ID}>
            <strong>{nameOf(member)}</strong>
            {member === leader && <span class="tag strong">leader</span>}
            {member.isLearner && <span class="tag">learner</span>}
            {member.ID === status.header.member_id && <span class="tag">connected</span>}
            {isSilent(member) && <span class="tag bad">unreachable</span>}
            {(member.clientURLs ?? []).map((url) => (
              <a key={url} class="mono" href={url} rel="noreferrer">
                {url}
              </a>
            ))}
            <p class="quiet">
              <span class="mono">{formatId(member.ID)}</span>
              {factsOf(member, lastIndex).map((fact) => (
                <span key={fact}>{fact}</span>
              ))}
            </p>
          </li>
        ))}
      </ul>
    </section>
  )
}

export function nameOf({ name, ID }: Member): string {
  return name || formatId(ID)
}

function isSilent({ response }: KnownMember): boolean {
  return response !== undefined && response.status === undefined
}

function factsOf(member: KnownMember, lastIndex: number): string[] {
  const { status, version } = member.response ?? {}
  const release = version === undefined ? [] : [`metastore ${version}`]
  if (status === undefined) return release
  const lag = lastIndex - Number(status.raftAppliedIndex ?? 0)
  return [
    ...release,
    `DB size ${formatBytes(Number(status.dbSize ?? 0))}`,
    ...(lag > unworthyLag ? [`${formatCount(lag)} entries behind`] : []),
    ...certificatesOf(member).map(describeCertificate),
  ]
}

function certificatesOf({ response }: KnownMember): readonly CertificateStatus[] {
  return response?.certificates ?? []
}

function secondsLeft({ valid_until }: CertificateStatus): number {
  return Number(valid_until) - Math.floor(Date.now() / 1000)
}

function describeCertificate(certificate: CertificateStatus): string {
  const seconds = secondsLeft(certificate)
  const name = `certificate for ${certificate.shown_to}`
  if (seconds <= 0) return `${name} has expired`
  const days = Math.floor(seconds / 86400)
  return `${name} expires in ${days > 1 ? `${formatCount(days)} days` : formatSeconds(seconds)}`
}
