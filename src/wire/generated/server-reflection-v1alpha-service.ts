// Generated from proto/ by `npm run generate`. Do not edit.
import { reflectionV1alpha } from '../index.js'

export const serverReflectionInfoMethod = {
  path: '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo',
  kind: 'bidi-stream',
  request: reflectionV1alpha.ServerReflectionRequest,
  response: reflectionV1alpha.ServerReflectionResponse,
} as const

export const ServerReflectionV1alphaService = {
  serverReflectionInfo: serverReflectionInfoMethod,
} as const
