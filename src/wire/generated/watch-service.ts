// Generated from proto/ by `npm run generate`. Do not edit.
import { WatchRequest, WatchResponse } from '../index.js'

export const watchMethod = {
  path: '/etcdserverpb.Watch/Watch',
  kind: 'bidi-stream',
  request: WatchRequest,
  response: WatchResponse,
} as const

export const WatchService = {
  watch: watchMethod,
} as const
