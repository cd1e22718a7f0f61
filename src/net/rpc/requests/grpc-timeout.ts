const timeoutUnitsMs: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
}

/** Parses `grpc-timeout` into milliseconds. Returns NaN if it is malformed. */
export function parseTimeoutMs(text: string, maxDigits = 8): number {
  const [, digits, unit] = /^(\d+)([HMSmun])$/.exec(text) ?? []
  return digits === undefined || unit === undefined || digits.length > maxDigits
    ? Number.NaN
    : Number(digits) * (timeoutUnitsMs[unit] ?? Number.NaN)
}
