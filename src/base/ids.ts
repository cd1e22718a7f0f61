import { createHash } from 'node:crypto'

/**
 * Derives an initial member's ID as etcd does: the first 8 bytes (big-endian) of the SHA-1 of the
 * sorted peer URLs concatenated with the cluster token.
 */
export function initialMemberId(peerUrls: readonly string[], clusterToken: string): bigint {
  return leadingId([Buffer.from([...peerUrls].sort().join('') + clusterToken, 'utf8')])
}

/** Derives the cluster ID as etcd does, from the sorted IDs of the initial members. */
export function clusterIdOf(memberIds: readonly bigint[]): bigint {
  const sorted = [...memberIds].sort((left, right) => (left < right ? -1 : left > right ? 1 : 0))
  return leadingId(sorted.map(eightBytes))
}

/** Formats an ID as 16 lowercase hex digits. */
export function toHexId(id: bigint): string {
  return id.toString(16).padStart(16, '0')
}

/** A replacer for `JSON.stringify`. */
export function withHexIds(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? toHexId(value) : value
}

function leadingId(parts: readonly Buffer[]): bigint {
  const digest = createHash('sha1')
  for (const part of parts) digest.update(part)
  return digest.digest().readBigUInt64BE(0)
}

function eightBytes(id: bigint): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeBigUInt64BE(id)
  return bytes
}
