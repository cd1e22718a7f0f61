import { type Command, CommandHeader } from '../../wire/index.js'
import { type KeyValueState, userPrefixVersion } from '../mvcc/index.js'

/** Flags a command that changes user keys under `__metastore/`. */
export function flagReservedPrefix(
  { reservation }: Pick<KeyValueState, 'reservation'>,
  command: Command,
): void {
  if (!reservation.needsFlag(command)) return
  command.header = CommandHeader.create({
    ...command.header,
    mayUseReservedPrefix: true,
    requiredVersion: userPrefixVersion,
  })
}
