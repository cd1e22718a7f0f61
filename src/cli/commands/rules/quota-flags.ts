import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import type { PrefixQuota } from '../../../wire/index.js'

interface QuotaFlags {
  readonly bytes: string | undefined
  readonly writes: string | undefined
}

const sizePattern = /^(\d{1,16})(?:\.(\d{1,16}))? ?(?:([kmgt])(i)?b|b)?$/i

/** A limit is undefined to keep it, and 0 to remove it. */
type QuotaChange = Readonly<Record<keyof PrefixQuota, number | undefined>>

/** @throws MetastoreError `configuration-invalid` */
export function quotaChangeOf({ bytes, writes }: QuotaFlags): QuotaChange {
  if (bytes === undefined && writes === undefined) {
    throw configurationError('quota set: missing a limit, such as --bytes 50MB or --writes 200/s')
  }
  return {
    bytes: limitOf('bytes', bytes, parseSize, 'a size such as 50MB or 2GiB'),
    writesPerSecond: limitOf('writes', writes, parseRate, 'a whole number such as 200/s'),
  }
}

/** @throws MetastoreError `configuration-invalid` if no limit would remain */
export function changedQuota(previous: PrefixQuota | undefined, change: QuotaChange): PrefixQuota {
  const bytes = change.bytes ?? previous?.bytes ?? 0
  const writesPerSecond = change.writesPerSecond ?? previous?.writesPerSecond ?? 0
  if (bytes > 0 || writesPerSecond > 0) return { bytes, writesPerSecond }
  throw configurationError('quota set: no limit would remain; use "metastore quota remove PREFIX"')
}

/** Rejects 0, which a user may mean as "no writes" but the server reads as unlimited. */
function limitOf(
  name: string,
  text: string | undefined,
  parse: (text: string) => number,
  expected: string,
): number | undefined {
  if (text === undefined) return undefined
  if (text === 'none') return 0
  const limit = parse(text)
  if (limit === 0) throw configurationError(`--${name}: must be at least 1, or "none" for no limit`)
  if (Number.isSafeInteger(limit)) return limit
  const problem = Number.isNaN(limit) ? `be ${expected}` : `be at most ${Number.MAX_SAFE_INTEGER}`
  throw configurationError(`--${name}: must ${problem}, not ${quote(text)}`)
}

/** MB is a power of 1000 and MiB one of 1024. Only such units take a fraction. */
function parseSize(text: string): number {
  const [, whole, fraction = '', scale, binary] = sizePattern.exec(text) ?? []
  if (whole === undefined || (fraction !== '' && scale === undefined)) return Number.NaN
  const power = scale === undefined ? 0 : 'kmgt'.indexOf(scale.toLowerCase()) + 1
  const unit = (binary === undefined ? 1000n : 1024n) ** BigInt(power)
  return Number((BigInt(whole + fraction) * unit) / 10n ** BigInt(fraction.length))
}

function parseRate(text: string): number {
  return Number(/^(\d+)(?:\/s)?$/.exec(text)?.[1])
}
