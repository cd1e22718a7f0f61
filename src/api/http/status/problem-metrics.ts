import type { Clock } from '../../../base/time/clock.js'
import { memberProblems } from '../../../domain/problems/find-problems.js'
import { problemKinds } from '../../../domain/problems/kinds.js'
import type { GetClusterStatusResponse, MemberStatus } from '../../../wire/index.js'
import type { MemberStatuses } from '../../grpc/index.js'

interface Sample {
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

const surveyReuseMs = 1000

/** Scrapes need no login, so concurrent and rapid ones share a survey and cannot flood the peers. */
export function problemSampler(statuses: MemberStatuses, clock: Clock): () => Promise<Sample[]> {
  let survey: Promise<GetClusterStatusResponse> | undefined
  let expiresMs = 0
  return async () => {
    if (survey === undefined || clock.nowMs() >= expiresMs) {
      expiresMs = Number.POSITIVE_INFINITY
      survey = statuses.survey().finally(() => {
        expiresMs = clock.nowMs() + surveyReuseMs
      })
    }
    return sampleProblems(statuses.own(), await survey)
  }
}

function sampleProblems(own: MemberStatus, survey: GetClusterStatusResponse): Sample[] {
  const present = {
    member: memberProblems('', own, Date.now()),
    cluster: survey.problems?.findings ?? [],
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
