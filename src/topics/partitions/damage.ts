import { classifyIoError } from '../../base/disk/io-errors.js'
import { MetastoreError } from '../../base/errors/errors.js'

/** Why a replica's stored data cannot be trusted. */
export interface ReplicaDamage {
  /** The file or folder that is missing, outdated or corrupt. */
  readonly file: string
  readonly reason: string
}

/** The record at `offset` cannot be read from its file. */
export class DamageError extends MetastoreError {
  readonly damage: ReplicaDamage
  readonly offset: number

  constructor(damage: ReplicaDamage, offset: number) {
    const place = `${damage.file} at offset ${offset}`
    super('data-corrupt', `stored data is corrupt: cannot read ${place}: ${damage.reason}`)
    this.damage = damage
    this.offset = offset
  }
}

/** Describes a read error that shows damage. Returns undefined if a retry may succeed. */
export function unreadableReason(error: unknown): string | undefined {
  return classifyIoError(error) === 'missing' ? 'the file is missing' : undefined
}
