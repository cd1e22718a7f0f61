// The users and roles that a recovery puts in place of those of its source.

import { Access } from '../../../wire/index.js'
import { removedMachinesRow, removedUsersRow } from '../rows/rows.js'
import type { Stage } from '../writes/stage.js'
import type { AuthContents } from './auth-table.js'

export function withRemovedNames(auth: AuthContents, rows: Pick<Stage, 'get'>): AuthContents {
  const removedNames = rows.get(removedUsersRow)
  const removedMachines = rows.get(removedMachinesRow)
  return {
    ...auth,
    ...(removedNames && { removedNames }),
    ...(removedMachines && { removedMachines }),
  }
}

/** The result has password hashes. */
export function encodeAccess({ users, roles, removedNames, ...rest }: AuthContents): Buffer {
  const lists = { users: [...users], roles: [...roles], ...(removedNames && { removedNames }) }
  return Access.encode(Access.create({ ...rest, ...lists }))
}

export function decodeAccess(bytes: Buffer): AuthContents {
  return Access.decode(bytes)
}
