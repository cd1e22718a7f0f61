import { hasLeader } from './base/messages.js'
import type { Session } from './use-session.js'

/** Says why what is shown may be out of date, and since when. Returns undefined if it is current. */
export function describeOutage(session: Session): string | undefined {
  const { error, status, needsLogIn, currentAt } = session
  const age = currentAt === undefined ? '' : ` Last up to date at ${currentAt.toLocaleString()}.`
  if (error !== undefined) return `Connection problem: ${error.message}.${age} Retrying…`
  if (needsLogIn || status === undefined || hasLeader(status)) return undefined
  return `No quorum: this member has no leader.${age} Retrying…`
}

interface BannerProps {
  readonly outage: string | undefined
  readonly certificateName: string | undefined
  /** Whether the certificate names a user. */
  readonly isUser: boolean
  readonly onLogIn: () => void
}

/** The line below the header: an outage, or else the identity from a client certificate. */
export function Banner({ outage, certificateName, isUser, onLogIn }: BannerProps) {
  if (outage !== undefined) {
    return (
      <p class="problem" role="alert">
        {outage}
      </p>
    )
  }
  if (certificateName === undefined) return null
  return (
    <aside class="certificate" aria-label="Identity">
      <p>
        Your certificate identifies you as <strong>{certificateName}</strong>
        {isUser ? '.' : ' (not a user).'}
      </p>
      <button type="button" onClick={onLogIn}>
        Log in
      </button>
    </aside>
  )
}
