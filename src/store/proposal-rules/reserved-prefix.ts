import { type Command, CommandHeader } from '../../wire/index.js'
import { type KeyValueState, userPrefixVersion } from '../mvcc/index.js'

/**
 * Flags a command that changes user keys under `__metastore/`. The flag raises the required
 * version, even if the command is then denied, so unauthorized commands do not get it.
 */
export function flagReservedPrefix(
  { reservation, auth }: Pick<KeyValueState, 'reservation' | 'auth'>,
  command: Command,
): void {
  if (!reservation.needsFlag(command) || !auth.wouldAdmit(command)) return
  command.header = CommandHeader.create({
    ...command.header,
    mayUseReservedPrefix: true,
    requiredVersion: userPrefixVersion,
  })
}
