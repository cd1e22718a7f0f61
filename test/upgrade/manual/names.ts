/**
 * Names by group. A group is a kind and its owner, such as `command snapshot save` with its flags, or
 * `export Client` with its members.
 */
export type Names = Map<string, string[]>

/** Merges the names of equal groups. */
export function namesOf(groups: Iterable<readonly [string, readonly string[]]>): Names {
  const merged: Names = new Map()
  for (const [group, names] of groups) {
    merged.set(group, [...new Set([...(merged.get(group) ?? []), ...names])].sort())
  }
  return merged
}

/** Returns the first group of each match. */
export function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map((match) => match[1])
}

/** Splits a page at its headings of the second and third level. */
export function sectionsOf(page: string): { level: number; title: string; text: string }[] {
  return [...page.matchAll(/^(#{2,3}) (.*)\n([\s\S]*?)(?=^#{2,3} |(?![\s\S]))/gm)].map(
    ([, marks, title, text]) => ({ level: marks.length, title, text }),
  )
}
