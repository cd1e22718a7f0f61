// Generated from proto/ by `npm run generate`. Do not edit.
import { LockRequest, LockResponse, UnlockRequest, UnlockResponse } from '../index.js'

export const lockMethod = {
  path: '/v3lockpb.Lock/Lock',
  kind: 'unary',
  request: LockRequest,
  response: LockResponse,
} as const

export const unlockMethod = {
  path: '/v3lockpb.Lock/Unlock',
  kind: 'unary',
  request: UnlockRequest,
  response: UnlockResponse,
} as const

export const LockService = {
  lock: lockMethod,
  unlock: unlockMethod,
} as const
