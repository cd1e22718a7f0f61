/** Whether a member has one of these URLs. Ignores the scheme, which changes when TLS is enabled. */
export function isAt(
  { peerUrls }: { readonly peerUrls: readonly string[] },
  urls: readonly string[],
): boolean {
  const addressOf = (url: string) => url.replace(/^\w+:\/\//, '')
  return peerUrls.some((url) => urls.map(addressOf).includes(addressOf(url)))
}
