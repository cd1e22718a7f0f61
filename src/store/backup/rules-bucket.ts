import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../base/formats.js'
import { ChangeRuleRequest, PrefixRule } from '../../wire/index.js'
import { type CapturedContents, hasExpandingSchema, ruleRequestError } from '../mvcc/index.js'
import type { BoltRow } from './bolt-writer.js'

/**
 * A bucket that only metastore reads. A backup without rules does not have it.
 *
 * - The key `header` has the format, the revision and the number of rules: 8 bytes each, big-endian.
 * - `rule:` followed by a prefix has a metastore.v1.PrefixRule.
 */
export const rulesBucketName = 'metastoreRules'
const headerKey = Buffer.from('header')
const ruleKey = Buffer.from('rule:')
const numberBytes = 8

export function rowsOfRules({ rules, revision }: CapturedContents): BoltRow[] {
  const header = Buffer.alloc(3 * numberBytes)
  const format = hasExpandingSchema(rules) ? currentFormat('backupRules') : 1
  for (const [at, value] of [format, revision, rules.length].entries()) {
    header.writeBigUInt64BE(BigInt(value), at * numberBytes)
  }
  const rows = rules.map((rule) => ({
    key: Buffer.concat([ruleKey, rule.prefix]),
    value: PrefixRule.encode(rule),
  }))
  return [{ key: headerKey, value: header }, ...rows]
}

/**
 * Returns no rules if the database is no longer at the revision of the bucket. etcd carries the
 * bucket along without enforcing it, so its keys may violate the rules.
 * @throws MetastoreError `data-corrupt`, `program-too-old`
 */
export function rulesOfRows([header, ...rows]: readonly BoltRow[], revision: number): PrefixRule[] {
  const numberAt = (at: number) => {
    if (!header?.key.equals(headerKey) || header.value.length < (at + 1) * numberBytes) {
      throw damaged('the header is missing or too short')
    }
    return Number(header.value.readBigUInt64BE(at * numberBytes))
  }
  const format = numberAt(0)
  if (format > currentFormat('backupRules')) {
    const problem = newerFormatProblem('the backup', 'backupRules', format)
    throw new MetastoreError('program-too-old', problem)
  }
  if (numberAt(1) !== revision) return []
  if (numberAt(2) !== rows.length) throw damaged(`found ${rows.length} of ${numberAt(2)}`)
  try {
    return rows.map(ruleOfRow)
  } catch (error) {
    throw damaged(messageOf(error))
  }
}

function ruleOfRow({ key, value }: BoltRow): PrefixRule {
  const rule = PrefixRule.decode(value)
  const { prefix, schema, quota } = rule
  if (!key.equals(Buffer.concat([ruleKey, prefix]))) throw new Error('a key names another prefix')
  const changes = [schema && { setSchema: schema }, quota && { setQuota: quota }].filter(Boolean)
  for (const change of changes.length > 0 ? changes : [{}]) {
    const error = ruleRequestError(ChangeRuleRequest.create({ prefix, ...change }))
    if (error !== undefined) throw error
  }
  return rule
}

function damaged(problem: string): MetastoreError {
  return new MetastoreError('data-corrupt', `damaged prefix rules: ${problem}`)
}
