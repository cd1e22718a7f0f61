import { TokenBinding, type User } from '../../wire/index.js'
import type { AuthTable } from '../mvcc/index.js'

/** Proof that a user was authenticated, which open streams keep after their token expires. */
export interface Login {
  readonly credential: Buffer
}

/** The password hash, or the token binding that takes its place. Empty if the user has neither. */
export function credentialOf({ binding, password }: User): Buffer {
  return binding ? TokenBinding.encode(binding) : password
}

/** The logins behind open streams. All streams of a user share one, so none needs releasing. */
export class Logins {
  readonly #logins = new Map<string, Login>()

  /** Call only while the user's token is valid. Returns undefined if the user does not exist. */
  of(name: string, table: AuthTable): Login | undefined {
    const user = table.user(name)
    if (user === undefined) return undefined
    const login = this.#logins.get(name) ?? { credential: credentialOf(user) }
    this.#logins.set(name, login)
    return login
  }

  isValid(name: string, login: Login): boolean {
    return this.#logins.get(name) === login
  }

  /** Permanent, even if the user is re-created or gets its old password back. */
  revoke(name: string): void {
    this.#logins.delete(name)
  }

  /**
   * Call when changes may have been skipped, as by a snapshot. Hashes are salted, so they also
   * reveal a re-created user, unless it has no password. Returns the names of the revoked logins.
   */
  revokeChanged(table: AuthTable): string[] {
    const revoked: string[] = []
    for (const [name, { credential }] of this.#logins) {
      const user = table.user(name)
      if (credential.length > 0 && user && credentialOf(user).equals(credential)) continue
      this.#logins.delete(name)
      revoked.push(name)
    }
    return revoked
  }
}
