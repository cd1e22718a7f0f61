import type { ClientId } from '../../../base/budgets/fair-queue.js'
import type { MetastoreError } from '../../../base/errors/errors.js'
import type { CallContext } from '../call-context.js'
import type { BodyAccount, BodyListener } from './request-body.js'

/** The request information available before the body is read. */
export interface Sender extends Pick<CallContext, 'metadata' | 'peer'> {
  /** The keys that may have a value. A transport needs this to run on an I/O thread. */
  metadataKeys?(): readonly string[]
}

/** Requests up to this size skip all limits: they cost little more than their stream or connection. */
export const smallRequestBytes = 4 * 1024

/**
 * Per-method limits that a transport checks before buffering, decompressing or decoding a request.
 */
export interface RequestLimits {
  /** Charges a request to the budget that all methods and transports of a server share. */
  openBody(sender: Sender, listener: BodyListener): BodyAccount
  /**
   * Set on an I/O thread, which must wait for it before each message that needs {@link rejection} or
   * {@link clientOf}. Never rejects.
   */
  readonly identify?: (sender: Sender) => Promise<void>
  /** See `BodyBudget.watchUploads`. Not set on an I/O thread. */
  watchUploads?(sender: Sender): () => boolean
  /** Maximum message size for unauthenticated senders. At least {@link smallRequestBytes}. */
  readonly anonymousBytes: number
  /** Maximum number of list elements in a message, across all nesting levels. */
  readonly maxElements: number
  /** The error for a message that exceeds {@link maxElements}. */
  tooManyElements(): MetastoreError
  /**
   * Returns an error if the sender is not allowed to exceed {@link anonymousBytes}. Returns
   * undefined if it is allowed, or if its token is too new for this server to validate yet.
   */
  rejection(sender: Sender): MetastoreError | undefined
  /** Like {@link rejection}, but waits until a new token can be validated. Never rejects. */
  finalRejection(sender: Sender): Promise<MetastoreError | undefined>
  /** Whose turn the sender takes in the budget. Undefined if it has to log in but has not. */
  clientOf(sender: Sender): ClientId | undefined
}
