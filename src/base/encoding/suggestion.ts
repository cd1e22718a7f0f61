import { distance } from 'fastest-levenshtein'

const maxEdits = 3

/**
 * Returns ` (did you mean NAME?)` for the candidate that `given` most likely misspells, or an empty
 * string. `prefix` is common to all names, so it does not count as similarity.
 */
export function suggestion(given: string, candidates: Iterable<string>, prefix = ''): string {
  const best = nearestName(given, candidates, prefix)
  return best === undefined ? '' : ` (did you mean ${best}?)`
}

/** Returns the name that {@link suggestion} offers, if it is at most `limit` edits away. */
export function nearestName(
  given: string,
  candidates: Iterable<string>,
  prefix = '',
  limit = maxEdits,
): string | undefined {
  const wanted = lettersOf(given.slice(prefix.length))
  let best: string | undefined
  let fewestEdits = Math.min(limit, Math.ceil(wanted.length / 4)) + 1
  for (const candidate of candidates) {
    const letters = lettersOf(candidate.slice(prefix.length))
    if (Math.abs(letters.length - wanted.length) >= fewestEdits) continue
    const edits = editsBetween(wanted, letters)
    if (edits < fewestEdits) [best, fewestEdits] = [candidate, edits]
  }
  return best
}

/** Counts two swapped letters, as in `gte`, as one edit. */
function editsBetween(one: string, other: string): number {
  const edits = distance(one, other)
  const sorted = (text: string) => [...text].sort().join('')
  return edits === 2 && sorted(one) === sorted(other) ? 1 : edits
}

/** Makes `data_dir`, `dataDir` and `--data-dir` equal. */
function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[^a-z0-9]/g, '')
}
