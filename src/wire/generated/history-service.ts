// Generated from proto/ by `npm run generate`. Do not edit.
import {
  DiffRequest,
  DiffResponse,
  KeyInfoRequest,
  KeyInfoResponse,
  ListHistoryRequest,
  ListHistoryResponse,
  ResolveTimeRequest,
  ResolveTimeResponse,
  RevisionRequest,
  RevisionResponse,
  RollbackRequest,
  RollbackResponse,
} from '../index.js'

export const listMethod = {
  path: '/metastore.v1.History/List',
  kind: 'unary',
  request: ListHistoryRequest,
  response: ListHistoryResponse,
} as const

export const infoMethod = {
  path: '/metastore.v1.History/Info',
  kind: 'unary',
  request: KeyInfoRequest,
  response: KeyInfoResponse,
} as const

export const resolveMethod = {
  path: '/metastore.v1.History/Resolve',
  kind: 'unary',
  request: ResolveTimeRequest,
  response: ResolveTimeResponse,
} as const

export const diffMethod = {
  path: '/metastore.v1.History/Diff',
  kind: 'unary',
  request: DiffRequest,
  response: DiffResponse,
} as const

export const revisionMethod = {
  path: '/metastore.v1.History/Revision',
  kind: 'unary',
  request: RevisionRequest,
  response: RevisionResponse,
} as const

export const rollbackMethod = {
  path: '/metastore.v1.History/Rollback',
  kind: 'unary',
  request: RollbackRequest,
  response: RollbackResponse,
} as const

export const HistoryService = {
  list: listMethod,
  info: infoMethod,
  resolve: resolveMethod,
  diff: diffMethod,
  revision: revisionMethod,
  rollback: rollbackMethod,
} as const
