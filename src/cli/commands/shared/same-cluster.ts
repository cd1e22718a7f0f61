// Cluster IDs cannot tell clusters apart, since all that start with default flags have the same one.

const localAddress = /^(localhost:|127\.|unix:)/

/**
 * Whether the client URLs in the member list read from `source` show that `other` is in the same
 * cluster. Each argument lists endpoints of one cluster.
 */
export function namesSameCluster(
  clientUrls: readonly string[],
  source: readonly string[],
  other: readonly string[],
): boolean {
  const advertised = new Set(clientUrls.map(addressOf))
  const sources = source.map(addressOf)
  // The "localhost" of a remote server, or of one behind a tunnel, is not this machine.
  const isHere = sources.some((each) => localAddress.test(each) && advertised.has(each))
  const isMember = (each: string) => advertised.has(each) && (isHere || !localAddress.test(each))
  return other.map(addressOf).some((each) => sources.includes(each) || isMember(each))
}

function addressOf(endpoint: string): string {
  if (/^unixs?:/.test(endpoint)) return endpoint.replace(/^unixs?:(\/\/)?/, 'unix:')
  const address = endpoint.toLowerCase().replace(/^https?:\/\/|\/$/g, '')
  const withPort = /:\d+$/.test(address) ? address : `${address}:2379`
  return withPort.replace(/^(127\.0\.0\.1|0\.0\.0\.0|\[::1?\]):/, 'localhost:')
}
