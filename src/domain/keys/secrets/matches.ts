const none: readonly RegExpExecArray[] = []

/** Like `matchAll`, which copies the pattern on every call. For a short text, that costs far more than the search. */
export function matchesOf(text: string, pattern: RegExp): Iterable<RegExpExecArray> {
  return text.search(pattern) < 0 ? none : text.matchAll(pattern)
}
