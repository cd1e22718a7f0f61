import type { Comparable } from './comparable.js'

/**
 * The allowed difference in a lease's remaining TTL, in seconds, between servers that started
 * together.
 */
export const usualTtlTolerance = 1

/** Strings up to this length are printed in full. */
const longestWhole = 200
const partContext = 16

/**
 * Returns one line per difference between two trees, with the path and the expected and actual
 * values. `ttlTolerance` is the allowed TTL difference in seconds.
 */
export function differences(
  expected: Comparable,
  actual: Comparable,
  ttlTolerance = usualTtlTolerance,
): string[] {
  return new Comparison(ttlTolerance).differences(expected, actual, '')
}

class Comparison {
  constructor(private readonly ttlTolerance: number) {}

  differences(expected: Comparable, actual: Comparable, path: string): string[] {
    if (Array.isArray(expected) && Array.isArray(actual)) {
      return this.arrayDifferences(orderless(path, expected), orderless(path, actual), path)
    }
    if (isTree(expected) && isTree(actual)) {
      const names = new Set([...Object.keys(expected), ...Object.keys(actual)])
      return [...names].flatMap((name) => {
        const below = path === '' ? name : `${path}.${name}`
        return this.presentDifferences(expected[name], actual[name], below)
      })
    }
    if (expected === actual || this.bothClose(path, expected, actual)) return []
    const [wanted, got] = unequalParts(expected, actual).map((part) => JSON.stringify(part))
    return [`${path}: expected ${wanted}, got ${got}`]
  }

  private arrayDifferences(
    expected: readonly Comparable[],
    actual: readonly Comparable[],
    path: string,
  ): string[] {
    const length = Math.max(expected.length, actual.length)
    return Array.from({ length }, (_, index) =>
      this.presentDifferences(expected[index], actual[index], `${path}[${index}]`),
    ).flat()
  }

  private presentDifferences(
    expected: Comparable | undefined,
    actual: Comparable | undefined,
    path: string,
  ): string[] {
    if (expected === undefined) return [`${path}: expected nothing, got ${JSON.stringify(actual)}`]
    if (actual === undefined) return [`${path}: expected ${JSON.stringify(expected)}, got nothing`]
    return this.differences(expected, actual, path)
  }

  /**
   * The tolerance applies only to a remaining TTL. 0 and -1 have special meanings and must match
   * exactly.
   */
  private bothClose(path: string, expected: Comparable, actual: Comparable): boolean {
    if (!path.endsWith('.ttl')) return false
    if (typeof expected !== 'number' || typeof actual !== 'number') return false
    return expected > 0 && actual > 0 && Math.abs(expected - actual) <= this.ttlTolerance
  }
}

/** Returns the differing parts of two long strings, with some context. */
function unequalParts(expected: Comparable, actual: Comparable): readonly Comparable[] {
  if (typeof expected !== 'string' || typeof actual !== 'string') return [expected, actual]
  const shorter = Math.min(expected.length, actual.length)
  if (shorter < longestWhole) return [expected, actual]
  let start = 0
  while (start < shorter && expected[start] === actual[start]) start++
  let end = 0
  while (end < shorter - start && expected.at(-1 - end) === actual.at(-1 - end)) end++
  const [from, left] = [Math.max(0, start - partContext), Math.max(0, end - partContext)]
  return [expected, actual].map((text) => `…${text.slice(from, text.length - left)}…`)
}

/** A lease's keys are unordered. */
function orderless(path: string, list: readonly Comparable[]): readonly Comparable[] {
  return path.endsWith('.keys') ? [...list].sort() : list
}

function isTree(value: Comparable): value is { readonly [field: string]: Comparable } {
  return typeof value === 'object' && !Array.isArray(value)
}
