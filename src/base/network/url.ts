/** Returns undefined if `text` is not a URL. Jest 29's jsdom environment has no static URL methods for this. */
export function parseUrl(text: string, base?: string): URL | undefined {
  try {
    return new URL(text, base)
  } catch {
    return undefined
  }
}
