// Generated from proto/ by `npm run generate`. Do not edit.
import { reflectionV1 } from '../index.js'

export const serverReflectionInfoMethod = {
  path: '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
  kind: 'bidi-stream',
  request: reflectionV1.ServerReflectionRequest,
  response: reflectionV1.ServerReflectionResponse,
} as const

export const ServerReflectionV1Service = {
  serverReflectionInfo: serverReflectionInfoMethod,
} as const
