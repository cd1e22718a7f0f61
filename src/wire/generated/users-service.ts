// Generated from proto/ by `npm run generate`. Do not edit.
import {
  ChangeUserRequest,
  ChangeUserResponse,
  ListUsersRequest,
  ListUsersResponse,
} from '../index.js'

export const changeMethod = {
  path: '/metastore.v1.Users/Change',
  kind: 'unary',
  request: ChangeUserRequest,
  response: ChangeUserResponse,
} as const

export const listMethod = {
  path: '/metastore.v1.Users/List',
  kind: 'unary',
  request: ListUsersRequest,
  response: ListUsersResponse,
} as const

export const UsersService = {
  change: changeMethod,
  list: listMethod,
} as const
