import { excerpt } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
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
