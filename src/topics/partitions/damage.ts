/** Why a replica's stored data cannot be trusted. */
export interface ReplicaDamage {
  /** The file or folder that is missing, outdated or corrupt. */
  readonly file: string
  readonly reason: string
}
