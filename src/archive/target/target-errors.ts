import { hasCode, MetastoreError } from '../../base/errors/errors.js'

export function damaged(name: string, reason: string): MetastoreError {
  return new MetastoreError('data-corrupt', `${name} is damaged (${reason})`)
}

/** Whether the target as a whole is unusable for now, so that trying other objects is pointless. */
export function isTargetUnavailable(error: unknown): error is MetastoreError {
  return hasCode(error, 'backup-unreachable', 'backup-key')
}

/** Whether a request has failed, as opposed to finding an object missing or damaged. */
export function isAccessFailure(error: unknown): error is MetastoreError {
  return isTargetUnavailable(error) || hasCode(error, 'backup-denied', 'backup-failed')
}
