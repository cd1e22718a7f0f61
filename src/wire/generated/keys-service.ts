// Generated from proto/ by `npm run generate`. Do not edit.
import {
  ChangesRequest,
  ChangesResponse,
  CheckKeysRequest,
  CheckKeysResponse,
  ImportKeysRequest,
  ImportKeysResponse,
  ImportLimitsRequest,
  ImportLimitsResponse,
  LeasedRequest,
  LeasedResponse,
  ListKeysRequest,
  ListKeysResponse,
  PageRequest,
  PageResponse,
  SearchRequest,
  SearchResponse,
} from '../index.js'

export const listMethod = {
  path: '/metastore.v1.Keys/List',
  kind: 'unary',
  request: ListKeysRequest,
  response: ListKeysResponse,
} as const

export const pageMethod = {
  path: '/metastore.v1.Keys/Page',
  kind: 'unary',
  request: PageRequest,
  response: PageResponse,
} as const

export const changesMethod = {
  path: '/metastore.v1.Keys/Changes',
  kind: 'unary',
  request: ChangesRequest,
  response: ChangesResponse,
} as const

export const searchMethod = {
  path: '/metastore.v1.Keys/Search',
  kind: 'unary',
  request: SearchRequest,
  response: SearchResponse,
} as const

export const leasedMethod = {
  path: '/metastore.v1.Keys/Leased',
  kind: 'unary',
  request: LeasedRequest,
  response: LeasedResponse,
} as const

export const importMethod = {
  path: '/metastore.v1.Keys/Import',
  kind: 'unary',
  request: ImportKeysRequest,
  response: ImportKeysResponse,
} as const

export const checkMethod = {
  path: '/metastore.v1.Keys/Check',
  kind: 'unary',
  request: CheckKeysRequest,
  response: CheckKeysResponse,
} as const

export const importLimitsMethod = {
  path: '/metastore.v1.Keys/ImportLimits',
  kind: 'unary',
  request: ImportLimitsRequest,
  response: ImportLimitsResponse,
} as const

export const KeysService = {
  list: listMethod,
  page: pageMethod,
  changes: changesMethod,
  search: searchMethod,
  leased: leasedMethod,
  import: importMethod,
  check: checkMethod,
  importLimits: importLimitsMethod,
} as const
