// Generated from proto/ by `npm run generate`. Do not edit.
import { HealthCheckRequest, HealthCheckResponse } from '../index.js'

export const checkMethod = {
  path: '/grpc.health.v1.Health/Check',
  kind: 'unary',
  request: HealthCheckRequest,
  response: HealthCheckResponse,
} as const

export const watchMethod = {
  path: '/grpc.health.v1.Health/Watch',
  kind: 'server-stream',
  request: HealthCheckRequest,
  response: HealthCheckResponse,
} as const

export const HealthService = {
  check: checkMethod,
  watch: watchMethod,
} as const
