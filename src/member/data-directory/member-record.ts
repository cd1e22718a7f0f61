import * as v from 'valibot'
import { parseJson } from '../../base/encoding/parse-json.js'
import { currentFormat } from '../../base/formats.js'
import { toHexId } from '../../base/ids.js'
import { recordFileName } from './entries.js'
import { hexId, newerRecordProblem } from './json-record.js'
import type { MemberIdentity } from './member-identity.js'

const formatVersion = currentFormat('memberRecord')

/** A directory holds everything or, with `--wal-dir`, either the data or the log. */
export type DirectoryContent = 'everything' | 'data' | 'log'

const recordSchema = v.object({
  formatVersion: v.literal(formatVersion),
  holds: v.picklist(['everything', 'data', 'log']),
  engine: v.picklist(['memory', 'level']),
  clusterId: hexId,
  memberId: hexId,
  name: v.string(),
  /** The initial members. Absent in records written before multi-member clusters were supported. */
  founders: v.optional(
    v.array(
      v.object({
        id: hexId,
        name: v.string(),
        peerUrls: v.pipe(v.array(v.string()), v.readonly()),
      }),
    ),
  ),
})

type MemberRecord = v.InferOutput<typeof recordSchema>

export function encodeRecord(identity: MemberIdentity, holds: DirectoryContent): string {
  const record: MemberRecord = {
    formatVersion,
    holds,
    engine: identity.engine,
    clusterId: toHexId(identity.clusterId),
    memberId: toHexId(identity.memberId),
    name: identity.name,
    founders: identity.initialMembers.map((member) => ({ ...member, id: toHexId(member.id) })),
  }
  return `${JSON.stringify(record, undefined, 2)}\n`
}

/** Returns the directory's owner, the reason why it cannot be used, or undefined if the record is corrupt. */
export function readRecord(
  text: string,
  engine: MemberIdentity['engine'],
  holds: DirectoryContent,
): MemberIdentity | string | undefined {
  const json = parseJson(text)
  const problem = newerRecordProblem(json, recordFileName, 'memberRecord')
  if (problem !== undefined) return problem
  const parsed = v.safeParse(recordSchema, json)
  if (!parsed.success) return undefined
  const record = parsed.output
  if (record.holds !== holds) return contentProblem(record.holds, holds)
  if (record.engine !== engine) {
    return `was created with engine "${record.engine}", not "${engine}" (--engine)`
  }
  return identityOf(record)
}

function identityOf(record: MemberRecord): MemberIdentity {
  const memberId = BigInt(`0x${record.memberId}`)
  const recorded = record.founders?.map((member) => ({ ...member, id: BigInt(`0x${member.id}`) }))
  return {
    engine: record.engine,
    clusterId: BigInt(`0x${record.clusterId}`),
    memberId,
    name: record.name,
    initialMembers: recorded ?? [{ id: memberId, name: record.name, peerUrls: [] }],
  }
}

function contentProblem(found: DirectoryContent, wanted: DirectoryContent): string {
  if (found === 'log') return "contains only a member's write-ahead log (--wal-dir), not its data"
  if (wanted === 'log') return "is a member's data directory and cannot be used as --wal-dir"
  return found === 'data'
    ? 'was created with a separate log directory; specify it with --wal-dir'
    : 'contains its own write-ahead log; --wal-dir cannot be added later'
}
