import type { MetastoreError } from './errors/errors.js'

/** The credentials that a client presents. */
export interface Credentials {
  readonly token: string | undefined
  /** Common name of the client certificate, if certificates are verified. */
  readonly commonName?: string | undefined
}

/**
 * The identity behind a request. Spread {@link anonymous} to create one: a uniform shape keeps V8's
 * property lookups fast.
 */
export interface Caller {
  /** The user to authorize, or undefined if anonymous. */
  readonly user: string | undefined
  /** The auth revision that the token is bound to. Undefined if the token survives auth changes. */
  readonly authRevision?: number | undefined
  /** Revalidates the token after users or roles have changed. */
  readonly refresh?: (() => Caller) | undefined
  /** When the session expires, in Unix milliseconds. Unlike a token's own expiry, this also ends its streams. */
  readonly notAfterMs?: number | undefined
  /** The user was identified by a client certificate, which outlives a password change. */
  readonly byCertificate?: boolean | undefined
  /** The prefix whose shares the user counts against, if an owner has set its login. */
  readonly team?: string | undefined
  /** Bypasses authorization. Set for members and the embedding program. */
  readonly bypassesAuth?: boolean | undefined
  /** Can also modify topic metadata; see `domain/keys/reserved-keys.ts`. */
  readonly keepsTopics?: boolean | undefined
  /** Can write while the NOSPACE alarm is raised, once every member supports that. */
  readonly bypassesQuota?: boolean | undefined
  /** No prefix quota rejects or delays its writes, but their bytes count. Needs `bypassesAuth`. */
  readonly bypassesPrefixQuotas?: boolean | undefined
  /** Why the token is invalid. Thrown by any operation that requires a permission. */
  readonly tokenError?: MetastoreError | undefined
  /** The client certificate's name. Recorded as the author if there is no user; grants nothing on this member. */
  readonly certificateName?: string | undefined
  /** The client's IP address, without the port. */
  readonly address?: string | undefined
  /** The reason in the request's metadata. */
  readonly reason?: string | undefined
  /** The request's metadata declares it an import. Recorded as the revision's kind; grants nothing. */
  readonly isImport?: boolean | undefined
}

export const anonymous: Caller = {
  user: undefined,
  authRevision: undefined,
  refresh: undefined,
  notAfterMs: undefined,
  byCertificate: undefined,
  team: undefined,
  bypassesAuth: undefined,
  keepsTopics: undefined,
  bypassesQuota: undefined,
  bypassesPrefixQuotas: undefined,
  tokenError: undefined,
  certificateName: undefined,
  address: undefined,
  reason: undefined,
  isImport: undefined,
}

/** A member or its embedding program. */
export const program: Caller = { ...anonymous, bypassesAuth: true }

/** The options of a request that a member or its embedding program makes. */
export const asProgram: { readonly caller: Caller } = { caller: program }

/** The internal caller that maintains topic metadata. */
export const topicController: Caller = { ...program, keepsTopics: true }

/** Writes the metadata that reads and retention of existing topics depend on. */
export const essentialTopicController: Caller = { ...topicController, bypassesQuota: true }

/** Corrects consumer offsets in any namespace, so one prefix's quota must not stop it. */
export const offsetKeeper: Caller = { ...program, bypassesPrefixQuotas: true }

/** Grants the lease that marks a broker as online. */
export const brokerLeaseHolder: Caller = { ...program, bypassesQuota: true }
