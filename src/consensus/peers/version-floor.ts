// Which releases can share a cluster with this one. The README says where each is recognized.

import { isOlder, metastoreVersion, oldestPeerVersion } from '../../base/version.js'

/** Sent in acknowledgements. Every supported release speaks it, but so do some that are too old. */
export const peerProtocolVersion = 2

/** Also sent to the old member where possible, so it is true on both sides. */
export const peerTooOld = `metastore ${metastoreVersion} cannot share a cluster with a release before ${oldestPeerVersion}; run ${oldestPeerVersion} on every member first, or stop all members and start them on ${metastoreVersion}`

/** @param version what a running peer reports, if anything */
export function isSupportedPeer(version: string | undefined): boolean {
  return version !== undefined && !isOlder(version, oldestPeerVersion)
}
