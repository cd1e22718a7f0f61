export { incompatiblePeer } from './compatibility.js'
export { describeCluster } from './describe-cluster.js'
export type { PeerLimits, PeerNetworkOptions, PeerUrls } from './options.js'
export { isPeerUrl, PeerNetwork } from './peer-network.js'
