import { memberProblems } from '../../base/problems/find-problems.js'
import { problemKinds } from '../../base/problems/kinds.js'
import type { MemberStatus } from '../../wire/index.js'
import type { MemberStatuses } from '../grpc/index.js'

interface Sample {
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

/** Concurrent scrapes share one survey, so that they cannot flood the peers. */
export function problemSampler(statuses: MemberStatuses): () => Promise<Sample[]> {
  let pending: Promise<Sample[]> | undefined
  return () => {
    pending ??= sampleProblems(statuses).finally(() => {
      pending = undefined
    })
    return pending
  }
}

async function sampleProblems(statuses: MemberStatuses): Promise<Sample[]> {
  const present = {
    member: memberProblems('', statuses.own(), Date.now()),
    cluster: (await statuses.survey()).problems?.findings ?? [],
  }
  return Object.entries(problemKinds).map(([problem, { severity, scope }]) => ({
    labels: { problem, severity },
    value: Number(present[scope].some(({ id }) => id === problem)),
  }))
}

export function certificateExpiries({ certificates }: MemberStatus): Sample[] {
  return certificates.flatMap(({ shownTo, validUntil, caValidUntil }) => {
    const [own, ca] = shownTo === 'peers' ? ['peer', 'peer-ca'] : ['server', 'client-ca']
    return [
      { labels: { certificate: own }, value: validUntil },
      ...(caValidUntil === undefined ? [] : [{ labels: { certificate: ca }, value: caValidUntil }]),
    ]
  })
}
