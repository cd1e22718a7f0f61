import { MetastoreError } from '../../base/errors/errors.js'
import type { ChangeRuleResponse, GetSchemaResponse, ListRulesResponse } from '../../wire/index.js'
import type { QuotaStatus, StoreRules } from '../store.js'

export class RuleService implements StoreRules {
  // SKELETON(145, B): every method.

  list(): Promise<ListRulesResponse> {
    return Promise.reject(new MetastoreError('unimplemented'))
  }

  schema(): Promise<GetSchemaResponse> {
    return Promise.reject(new MetastoreError('unimplemented'))
  }

  change(): Promise<ChangeRuleResponse> {
    return Promise.reject(new MetastoreError('unimplemented'))
  }

  quotas(): readonly QuotaStatus[] {
    return []
  }
}
