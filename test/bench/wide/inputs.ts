import { seededRandom } from '../../support/seeded-random.js'

export type Entry = readonly [key: string, value: string]

/** These spell neither a secret's name nor a JSON or YAML literal, so every command prints them as they are. */
const letters = 'bcdghjmqvxz'
const valueLength = { least: 16, most: 256 }
const keysPerFolder = 20

/** Returns distinct keys of the form `PREFIX/folder/name`, in random order, with text values. */
export function drawEntries(seed: number, prefix: string, count: number): Entry[] {
  const random = seededRandom(seed)
  const word = (length: number) =>
    String.fromCharCode(
      ...Array.from({ length }, () => letters.charCodeAt(random.below(letters.length))),
    )
  const folders = Array.from({ length: Math.ceil(count / keysPerFolder) }, () => word(6))
  return Array.from({ length: count }, (_, index) => [
    `${prefix}${folders[random.below(folders.length)]}/${word(4 + random.below(12))}${index}`,
    word(valueLength.least + random.below(valueLength.most - valueLength.least + 1)),
  ])
}

export const keysOf = (entries: readonly Entry[]): string[] => entries.map(([key]) => key)
export const valuesOf = (entries: readonly Entry[]): string[] => entries.map(([, value]) => value)

/** Returns the same keys with other values. */
export function changed(entries: readonly Entry[]): Entry[] {
  return entries.map(([key, value]) => [key, `${value}b`])
}

export function moved(entries: readonly Entry[], from: string, to: string): Entry[] {
  return entries.map(([key, value]) => [to + key.slice(from.length), value])
}

export function chunks<Item>(items: readonly Item[], length: number): Item[][] {
  return Array.from({ length: Math.ceil(items.length / length) }, (_, index) =>
    items.slice(index * length, (index + 1) * length),
  )
}
