import { excerpt } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { advise } from '../remedies/advise.js'

export function describeExposure(url: string): string {
  return `anyone who can use the peer address ${excerpt(url)} bypasses authentication`
}

/** Rejects authentication together with a peer address that nothing protects. */
export class ExposedPeerError extends MetastoreError {
  constructor(url: string) {
    super('configuration-invalid', `${describeExposure(url)}. ${advise('protect-peer-port')}`)
  }
}

export const unfitCertificate = `its peer certificate could be a user's, because it is not valid for the host of its peer URL. ${advise('name-peer-certificates')}`

/** Rejects authentication where it would make the members reject each other. */
export class UnfitCertificateError extends MetastoreError {
  constructor(memberId: bigint) {
    super(
      'configuration-invalid',
      `with authentication, the peers would reject member ${toHexId(memberId)}: ${unfitCertificate}`,
    )
  }
}

interface PeerPortStatus {
  readonly memberId: bigint
  readonly exposedPeerUrl: string | undefined
  readonly hasUnfitPeerCertificate: boolean | undefined
}

/** @throws MetastoreError `configuration-invalid` if the member's peer port rules out authentication */
export function requireReadyForAuth(status: PeerPortStatus): void {
  if (status.exposedPeerUrl) throw new ExposedPeerError(status.exposedPeerUrl)
  if (status.hasUnfitPeerCertificate) throw new UnfitCertificateError(status.memberId)
}
