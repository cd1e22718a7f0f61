// The member that a client calls authorizes its request, but may lag. So the broker that serves the
// request confirms the decision, and whichever of the two knows the later users and roles prevails.
import { toByteString } from '../../base/encoding/bytes.js'
import { hasCode } from '../../base/errors/errors.js'
import type { CallerOptions, Store } from '../../store/index.js'
import { type RequiredPermission, singleKey } from '../../store/mvcc/index.js'
import type { Admission, BrokerRequest } from '../../wire/index.js'
import { topicKey } from './metadata/metadata-schema.js'

export interface AdmittedOptions extends CallerOptions {
  /** Undefined for a member's own requests. */
  readonly admission: Admission | undefined
}

/** Permissions on a topic's metadata key govern access to the topic and its records. */
export function topicPermission(access: 'read' | 'write', name: string): RequiredPermission {
  return { access, keys: singleKey(toByteString(topicKey(name))) }
}

/** Like a watch, a running request outlives its token but still requires its permission. */
export function whileRunning(admission: Admission | undefined): Admission | undefined {
  return admission && { ...admission, token: undefined }
}

/** @throws MetastoreError for which {@link isDenial} holds, if the request's client has lost access */
export function confirmAccess(auth: Store['auth'], request: Partial<BrokerRequest>): void {
  const { admission, topic = '', append, exportRecords } = request
  if (admission === undefined) return
  const access = append === undefined ? 'read' : 'write'
  auth.confirm(admission, exportRecords === undefined ? topicPermission(access, topic) : 'root')
}

/** Like {@link confirmAccess}, for one of the topics of a Wait. */
export function mayRead(
  auth: Store['auth'],
  admission: Admission | undefined,
  topic: string,
): boolean {
  try {
    confirmAccess(auth, { admission, topic })
    return true
  } catch (error) {
    if (isDenial(error)) return false
    throw error
  }
}

export function isDenial(error: unknown): boolean {
  return hasCode(
    error,
    'permission-denied',
    'user-name-empty',
    'invalid-auth-token',
    'auth-revision-old',
  )
}
