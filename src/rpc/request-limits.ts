import type { MetastoreError } from '../base/errors.js'
import type { BodyBudget } from './body-budget.js'
import type { CallContext } from './call-context.js'

/** What is known of a request before its body is read. */
export type Sender = Pick<CallContext, 'metadata' | 'peer'>

/** Requests up to this size skip all limits: they cost little more than their stream or connection. */
export const smallRequestBytes = 4 * 1024

/** What a transport checks before it buffers, decompresses or decodes a request of one method. */
export interface RequestLimits {
  /** Shared by all methods and transports of a server. */
  readonly budget: BodyBudget
  /** Anyone may send a message of this size. At least {@link smallRequestBytes}. */
  readonly anonymousBytes: number
  /** List elements in one message, on all levels together. */
  readonly maxElements: number
  /** The error for a message that exceeds {@link maxElements}. */
  tooManyElements(): MetastoreError
  /**
   * Why the sender may not exceed {@link anonymousBytes}; undefined if it may, or if its token is
   * too new for this server to judge yet.
   */
  rejection(sender: Sender): MetastoreError | undefined
  /** Like {@link rejection}, but waits until a new token can be judged. Never rejects. */
  finalRejection(sender: Sender): Promise<MetastoreError | undefined>
  /** Decides the sender's priority in the budget. True for everyone while authentication is off. */
  isAuthenticated(sender: Sender): boolean
}
