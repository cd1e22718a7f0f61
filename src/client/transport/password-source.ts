import { abortable } from '../../base/async/cancel-signal.js'
import { hasCode, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../base/time/clock.js'
import { warn } from '../listeners.js'

export type PasswordFunction = () => string | Promise<string>

/** All requests share one login, so a function that never returns would block them for good. */
const timeoutMs = 10_000

/**
 * A password that can change, such as a short-lived token. All connections of a client share it.
 *
 * Until it has worked, a failed login is final, so that a mistake is reported. From then on it is
 * temporary, because the replacement may only be late.
 */
export class PasswordSource {
  readonly #read: PasswordFunction
  readonly #clock: Clock
  #state: 'untried' | 'working' | 'failing' = 'untried'

  constructor(read: PasswordFunction, clock: Clock) {
    this.#read = read
    this.#clock = clock
  }

  /**
   * Calls `logIn` with the current password.
   * @throws MetastoreError `login-failed`, also if there is no password, or the error of `logIn`
   */
  async use<T>(logIn: (password: string) => Promise<T>): Promise<T> {
    try {
      const result = await logIn(await this.#current())
      this.#state = 'working'
      return result
    } catch (error) {
      if (this.#state === 'untried' || !hasCode(error, 'login-failed')) throw error
      // Watches and leases retry in silence, so nothing else would report it.
      if (this.#state === 'working') {
        warn(`cannot log in again until the password or token is renewed: ${error.message}`)
      }
      this.#state = 'failing'
      const options = { cause: error.cause, detail: 'password-not-renewed' } as const
      throw new MetastoreError('login-failed', error.message, options)
    }
  }

  async #current(): Promise<string> {
    const timeoutError = () => new Error(`the function did not return within ${timeoutMs} ms`)
    try {
      const password: unknown = await withDeadline(
        { clock: this.#clock, timeoutMs, timeoutError },
        (signal) => abortable(Promise.try(this.#read), signal),
      )
      if (typeof password === 'string' && password !== '') return password
      throw new TypeError('the function must return a non-empty string')
    } catch (cause) {
      const message = `cannot get the password: ${messageOf(cause)}`
      throw new MetastoreError('login-failed', message, { cause })
    }
  }
}
