// Generated from proto/ by `npm run generate`. Do not edit.
import {
  ChangeRuleRequest,
  ChangeRuleResponse,
  GetSchemaRequest,
  GetSchemaResponse,
  ListRulesRequest,
  ListRulesResponse,
} from '../index.js'

export const listMethod = {
  path: '/metastore.v1.Rules/List',
  kind: 'unary',
  request: ListRulesRequest,
  response: ListRulesResponse,
} as const

export const getSchemaMethod = {
  path: '/metastore.v1.Rules/GetSchema',
  kind: 'unary',
  request: GetSchemaRequest,
  response: GetSchemaResponse,
} as const

export const changeMethod = {
  path: '/metastore.v1.Rules/Change',
  kind: 'unary',
  request: ChangeRuleRequest,
  response: ChangeRuleResponse,
} as const

export const RulesService = {
  list: listMethod,
  getSchema: getSchemaMethod,
  change: changeMethod,
} as const
