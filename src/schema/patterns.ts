// Compiles the regular expressions of a schema.

/** V8 keeps a backtracking stack outside the heap, with an entry for each repetition of a group. */
const stackBytesPerChar = 32
const maxStackBytes = 64 * 1024 * 1024
const repeatedGroup = /\)[*+{]/
/** Shorter text needs too little to matter. */
const leastChars = 16 * 1024
/** Machine code, which V8 generates for one-byte and for two-byte text. */
const codeBytes = { pattern: 2048, char: 128, unicodeProperty: 32 * 1024 }

interface Pattern {
  test(text: string): boolean
  /** Ajv shares patterns by this. */
  toString(): string
}

/** @param reserve Announces the memory for a match, and throws to prevent it. */
export function patternCompiler(
  reserve: ((bytes: number) => void) | undefined,
): (pattern: string, flags: string) => Pattern {
  return (pattern, flags) => {
    const regExp = lenientRegExp(pattern, flags)
    if (reserve === undefined || !repeatedGroup.test(pattern)) return regExp
    return {
      test(text) {
        if (text.length >= leastChars)
          reserve(Math.min(text.length * stackBytesPerChar, maxStackBytes))
        return regExp.test(text)
      },
      toString: () => regExp.toString(),
    }
  }
}

/** Estimates the heap of a pattern that has been used. */
export function heapBytesOfPattern(pattern: string): number {
  const properties = pattern.match(/\\p\{/gi)?.length ?? 0
  return (
    codeBytes.pattern + pattern.length * codeBytes.char + properties * codeBytes.unicodeProperty
  )
}

/** Unicode mode rejects needless escapes such as `\_`, which other validators accept. */
function lenientRegExp(pattern: string, flags: string): RegExp {
  try {
    return new RegExp(pattern, flags)
  } catch {
    return new RegExp(pattern)
  }
}
