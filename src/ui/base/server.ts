import { type ErrorFields, knownFields } from '../../base/errors/error-fields.js'
import { fieldsInOldText } from '../../base/errors/old-texts.js'
import { importMark } from '../../base/import-mark.js'
import { bytesOf, textOf } from './bytes.js'
import { type Reply, send } from './connection.js'
import { hasEnded, markEnded, newLoginId } from './ended-logins.js'
import { inPlainWords } from './plain-words.js'
import { isWrite } from './writes.js'

/** No response, DeadlineExceeded and Unavailable. A write may have been applied despite them. */
const inconclusiveCodes = new Set([0, 4, 14])
const failedPrecondition = 9
const unknownOutcome = '; the outcome is unknown, so check whether the change was applied'

/** etcd's errors are sent as etcd sends them, so only their fixed text identifies them. */
const etcdErrorCodes = new Map([
  ['etcdserver: request is too large', 'request-too-large'],
  ['etcdserver: too many operations in txn request', 'too-many-operations'],
  ['etcdserver: user name not found', 'user-not-found'],
  ['etcdserver: role name not found', 'role-not-found'],
])

/** The body of an error response. */
interface ErrorBody {
  readonly code?: number
  readonly message?: string
  readonly error_code?: string
  readonly error_fields?: unknown
}

/** A failed request. */
export class CallError extends Error {
  /** The gRPC status code, or 0 without a valid response. */
  readonly code: number
  /** Whether credentials are missing or expired. */
  readonly needsLogIn: boolean
  /** metastore's own code, such as `request-too-large`, if it is known. */
  readonly errorCode: string | undefined
  readonly fields: ErrorFields

  constructor(code: number, message: string, isOfWrite = false, body: ErrorBody = {}) {
    super(inPlainWords(message) + (isOfWrite && inconclusiveCodes.has(code) ? unknownOutcome : ''))
    this.code = code
    this.needsLogIn =
      code === 16 ||
      message === 'etcdserver: revision of auth store is old' ||
      message === 'etcdserver: user name is empty'
    this.errorCode = body.error_code ?? etcdErrorCodes.get(message)
    this.fields = knownFields(body.error_fields) ?? fieldsInOldText(message) ?? {}
  }

  /** Whether a write may have been applied despite the error. */
  get isInconclusive(): boolean {
    return inconclusiveCodes.has(this.code)
  }

  /** Whether the error says nothing about the data, and the same request can succeed later. */
  get isTemporary(): boolean {
    return this.isInconclusive || this.code === 8 || this.needsLogIn
  }

  /** Whether a write would leave its prefix invalid under a stored schema. */
  get violatesSchema(): boolean {
    return this.errorCode === 'schema-violation'
  }

  get isForbidden(): boolean {
    return this.code === 7
  }

  /** Whether the revision is compacted, or in the future. */
  get isOutOfRange(): boolean {
    return this.code === 11
  }
}

export function noResponse(isOfWrite = false): CallError {
  return new CallError(0, 'the server is not responding', isOfWrite)
}

/** The response of Admin.WhoAmI. */
export interface Identity {
  readonly auth_enabled?: boolean
  readonly auth_revision?: string
  readonly user?: string
  readonly user_exists?: boolean
}

const tokenName = 'metastore.token'
const userName = 'metastore.user'
const loginIdName = 'metastore.login'
const maxReasonBytes = 1024

/** Kept in memory only, to replace a token that expired, or a JWT from before a role edit. */
let login: { readonly name: string; readonly password: string } | undefined
let renewal: Promise<void> | undefined
let revocation = Promise.resolve(true)

/** A JSON client for the server that hosts the web UI. */
export class Server {
  /** The user that the server recognizes, by a token or a client certificate. */
  readonly user: string | undefined
  readonly #end: AbortSignal
  #mayWrite = (): boolean => true
  #reason = ''
  #isImport = false

  /** `end` cancels all requests, so that none is sent with the next user's token. */
  constructor(user: string | undefined, end: AbortSignal) {
    this.user = user
    this.#end = end
  }

  /**
   * Returns a client that rejects writes in read-only mode. All views use one, because an action can
   * outlive the control that started it, as when its dialog is still loading.
   */
  guardedBy(mayWrite: () => boolean): Server {
    const server = this.#copy()
    server.#mayWrite = mayWrite
    return server
  }

  /** Returns a client whose writes are recorded with `reason`. */
  withReason(reason: string): Server {
    const server = this.#copy()
    server.#reason = reason
    return server
  }

  /** Returns a client whose writes are recorded as imports, with the same reason. */
  asImport(): Server {
    const server = this.#copy()
    server.#isImport = true
    return server
  }

  #copy(): Server {
    const server = new Server(this.user, this.#end)
    server.#mayWrite = this.#mayWrite
    server.#reason = this.#reason
    server.#isImport = this.#isImport
    return server
  }

  /** The user who logged in with a password, even if the token has expired. */
  get loggedInAs(): string | undefined {
    return sessionStorage.getItem(userName) ?? undefined
  }

  /**
   * `path` is relative to `/v3/`.
   * @throws CallError
   */
  async call<Response>(
    path: string,
    request: object = {},
    signal?: AbortSignal,
  ): Promise<Response> {
    if (!this.#mayWrite() && isWrite(path, request)) {
      throw new CallError(failedPrecondition, 'the UI is in read-only mode; enable editing first')
    }
    const token = sessionStorage.getItem(tokenName)
    const sender = login
    try {
      return await this.#post(path, request, signal)
    } catch (error) {
      if (!(error instanceof CallError && error.needsLogIn)) throw error
      if (token === sessionStorage.getItem(tokenName)) {
        renewal ??= this.#renewToken().finally(() => {
          renewal = undefined
        })
        await renewal
      }
      if (login === undefined || login !== sender) throw error
      // The request was rejected, so it is safe to repeat even a write.
      return this.#post(path, request, signal)
    }
  }

  async #renewToken(): Promise<void> {
    const used = login
    if (used === undefined) return
    try {
      const { token } = await this.#post<{ token: string }>('auth/authenticate', used)
      if (login === used) sessionStorage.setItem(tokenName, token)
    } catch (error) {
      // Being unable to ask is no reason to show the login form.
      if ((error as CallError).isTemporary) throw error
      // InvalidArgument: the password has changed, or the user is gone.
      if (login === used && (error as CallError).code === 3) login = undefined
    }
  }

  async #post<Response>(path: string, request: object, signal?: AbortSignal): Promise<Response> {
    const options = { method: 'POST', body: JSON.stringify(request) }
    const reply = await this.#send(`v3/${path}`, options, signal)
    const isOfWrite = isWrite(path, request)
    if (reply === undefined) throw noResponse(isOfWrite)
    let result: Response & ErrorBody
    try {
      result = JSON.parse(reply.body)
    } catch {
      const message = `the server returned a non-JSON response (HTTP ${reply.status})`
      throw new CallError(0, message, isOfWrite)
    }
    if (reply.status === 200) return result
    throw new CallError(result.code ?? 2, result.message ?? '', isOfWrite, result)
  }

  async metrics(): Promise<string> {
    const reply = await this.#send('metrics', {})
    if (reply === undefined) throw noResponse()
    return reply.body
  }

  async logIn(name: string, password: string): Promise<void> {
    const { token } = await this.#post<{ token: string }>('auth/authenticate', { name, password })
    sessionStorage.setItem(tokenName, token)
    sessionStorage.setItem(userName, name)
    sessionStorage.setItem(loginIdName, newLoginId())
    login = { name, password }
    revocation = Promise.resolve(true)
  }

  /** Whether another tab that shares this login has logged out. */
  get isLoggedOutElsewhere(): boolean {
    const id = sessionStorage.getItem(loginIdName)
    return id !== null && hasEnded(id)
  }

  /** Ends the login in this browser at once, whether or not the server can revoke its token. */
  logOut(): void {
    const id = sessionStorage.getItem(loginIdName)
    const token = sessionStorage.getItem(tokenName)
    this.forgetLogin()
    if (token !== null) revocation = revoke(token)
    if (id !== null) markEnded(id)
  }

  /** Resolves with false if the server did not confirm this tab's logout. */
  isLogOutConfirmed(): Promise<boolean> {
    return revocation
  }

  forgetLogin(): void {
    login = undefined
    for (const name of [tokenName, userName, loginIdName]) sessionStorage.removeItem(name)
  }

  #send(path: string, options: RequestInit, signal?: AbortSignal): Promise<Reply | undefined> {
    const token = sessionStorage.getItem(tokenName)
    const headers: Record<string, string> = {}
    if (token !== null) headers.authorization = token
    if (this.#reason !== '') headers['grpc-metadata-metastore-reason'] = encodeReason(this.#reason)
    if (this.#isImport) headers[`grpc-metadata-${importMark.header}`] = importMark.value
    return send(path, { ...options, headers }, [this.#end, signal])
  }
}

/** Outlives the tab and the change of user. Also succeeds if the token is already invalid. */
async function revoke(token: string): Promise<boolean> {
  const options = { method: 'POST', body: '{}', headers: { authorization: token }, keepalive: true }
  const reply = await send('v3/metastore/logout', options, [])
  if (reply === undefined) return false
  try {
    const { code = 2, message = '' }: ErrorBody = JSON.parse(reply.body)
    return reply.status === 200 || new CallError(code, message).needsLogIn
  } catch {
    return false
  }
}

/** Checks the length here, because an oversized header would get no readable error. */
function encodeReason(reason: string): string {
  const bytes = bytesOf(reason)
  if (bytes.length > maxReasonBytes) {
    throw new CallError(3, `the reason is longer than ${maxReasonBytes} bytes`)
  }
  // The round trip replaces lone surrogates, which cannot be percent-encoded.
  return encodeURIComponent(textOf(bytes) ?? '')
}
