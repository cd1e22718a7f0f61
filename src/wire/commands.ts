import type { Command } from './generated/metastore-v1-log.js'

/** Each change to the keys that a rollback skips has added a field for the same request. */
export function rollbackOf(command: Command): Command['rollback'] {
  return (
    command.rollback ??
    command.rollbackSettings ??
    command.rollbackWithOffsets ??
    command.rollbackWithoutRollouts ??
    command.rollbackWithOverrides
  )
}
