const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const

type ByteUnit = (typeof units)[number]

/** Converts a size to the largest unit that it fills, within the given bounds. It does not round. */
export function scaleBytes(
  bytes: number,
  smallest: ByteUnit = 'B',
  largest: ByteUnit = 'TiB',
): { readonly value: number; readonly unit: ByteUnit } {
  let power = units.indexOf(smallest)
  while (units[power] !== largest && bytes >= 1024 ** (power + 1)) power++
  return { value: bytes / 1024 ** power, unit: units[power] ?? largest }
}
