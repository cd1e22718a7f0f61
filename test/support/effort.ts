/**
 * Scales the number of cases in random suites. Set by METASTORE_TEST_EFFORT: 1 by default, 0.1 in
 * `npm test`, or 100 for an overnight run.
 */
export const effort = readEffort(process.env.METASTORE_TEST_EFFORT ?? '1')

/** Scales `whole` by the effort, with a minimum of 1. */
export function cases(whole: number): number {
  return Math.max(1, Math.round(whole * effort))
}

/**
 * Returns the offsets below `length` to test: all of them, or an evenly spaced subset at lower
 * effort.
 */
export function places(length: number): readonly number[] {
  // An odd step eventually covers every alignment of bits, bytes and blocks.
  const step = Math.max(1, Math.round(1 / effort)) | 1
  return Array.from({ length: Math.ceil(length / step) }, (_, at) => at * step)
}

function readEffort(text: string): number {
  const number = Number(text)
  if (number > 0) return number
  throw new Error(`METASTORE_TEST_EFFORT must be a positive number, not "${text}"`)
}
