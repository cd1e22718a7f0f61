import { formatSeconds } from '../../base/time/durations.js'
import { type Problem, problem } from './kinds.js'
import type { ObservedCertificate } from './observation.js'

const minute = 60
const day = 24 * 60 * minute

/** The most notice that is given of a warning. A CA takes longer to replace. */
const maxNotice = { certificate: 30 * day, ca: 90 * day }

/** Thresholds follow the lifetime, because automatic renewal starts with a third of it left. */
export function certificateProblems(
  name: string,
  certificates: readonly ObservedCertificate[],
  nowMs: number,
): Problem[] {
  const now = Math.floor(nowMs / 1000)
  const judge = (kind: 'certificate' | 'ca', subject: string, from?: number, until?: number) => {
    if (from === undefined || until === undefined) return []
    const left = until - now
    const lifetime = until - from
    const isWithin = (share: number, least: number, most: number) =>
      left < Math.max(least, Math.min(lifetime * share, most))
    if (from > now + minute) {
      return [
        problem(
          `${kind}-expired`,
          `${subject} is not valid for another ${formatSeconds(from - now)}`,
        ),
      ]
    }
    const when =
      left > 0 ? `expires in ${formatSeconds(left)}` : `expired ${formatSeconds(-left)} ago`
    const detail = `${subject} ${when}`
    if (isWithin(1 / 10, 5 * minute, maxNotice[kind] / 10))
      return [problem(`${kind}-expired`, detail)]
    return isWithin(1 / 4, 15 * minute, maxNotice[kind])
      ? [problem(`${kind}-expiring`, detail)]
      : []
  }
  return certificates.flatMap(({ shownTo, validFrom, validUntil, caValidFrom, caValidUntil }) => [
    ...judge('certificate', `member ${name}'s certificate for ${shownTo}`, validFrom, validUntil),
    ...judge('ca', `member ${name}'s CA for ${shownTo}`, caValidFrom, caValidUntil),
  ])
}
