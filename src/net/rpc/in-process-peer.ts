import type { Peer } from './call-context.js'

/** The peer of calls that the embedding program makes in process. They need no credentials. */
export const inProcessPeer: Peer = { address: 'embedded', certificate: undefined }
