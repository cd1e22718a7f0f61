import * as v from 'valibot'
import { hasCode, type MetastoreError } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import { EtcdSnapshot } from '../../../store/backup/index.js'
import { openObject, type Target } from '../../target/index.js'
import { type ArchiveFile, openHeader, seal } from '../files/envelope.js'
import {
  archiveFolder,
  type MemberListId,
  memberListKey,
  parseMemberListName,
} from '../files/names.js'
import type { Timeline } from './catalogue.js'
import { includes } from './histories.js'
import { unforkedId } from './succession.js'

export interface ArchivedMember {
  readonly id: bigint
  /** Empty until the member first starts. */
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly isLearner: boolean
}

/** A member list, or a base with its `snapshot`. */
type Source = MemberListId & { readonly snapshot?: string }

const listSchema = v.object({
  members: v.array(
    v.object({
      id: v.pipe(v.string(), v.regex(/^[\da-f]{1,16}$/)),
      name: v.string(),
      peerUrls: v.array(v.string()),
      isLearner: v.boolean(),
    }),
  ),
})

export function encodeMemberList(id: MemberListId, list: readonly ArchivedMember[]): ArchiveFile {
  const members = list.map((member) => ({ ...member, id: toHexId(member.id) }))
  return seal('archiveMembers', memberListKey(id), v.parse(listSchema, { members }))
}

/** Finds the member lists of a timeline and all its forks, newest first. */
export async function findMemberLists(
  target: Target,
  timeline: string,
  signal: AbortSignal | undefined,
): Promise<MemberListId[]> {
  const names = await target.list(archiveFolder, { signal })
  return names
    .flatMap((name) => parseMemberListName(name) ?? [])
    .filter((list) => list.timeline === timeline)
    .sort(newestFirst)
}

/**
 * Returns the members at the end of a timeline, or undefined if no intact file has them. In place of
 * a damaged or missing file, it reads the next older list or base.
 * @throws `program-too-old`; `backup-denied` unless another file is as new; any other error of the target
 */
export async function readLatestMembers(
  target: Target,
  timeline: Timeline,
  signal?: AbortSignal,
): Promise<readonly ArchivedMember[] | undefined> {
  const lists = await findMemberLists(target, unforkedId(timeline), signal)
  let denial: { error: MetastoreError; index: number } | undefined
  for (const source of bestSources(timeline, lists)) {
    if (denial !== undefined && source.index < denial.index) break
    try {
      return await readMembers(target, source, signal)
    } catch (error) {
      if (hasCode(error, 'backup-denied')) denial ??= { error, index: source.index }
      else if (!hasCode(error, 'data-corrupt', 'backup-not-found')) throw error
    }
  }
  if (denial !== undefined) throw denial.error
  return undefined
}

function bestSources({ fork, periods }: Timeline, all: readonly MemberListId[]): Set<Source> {
  const lists = all.filter(({ writer, index }) => !fork || includes(fork, writer, index))
  const bases = periods.flatMap(({ bases }) =>
    bases.map((base) => ({ ...base, index: base.position.index })),
  )
  const sources = [...lists, ...bases].sort(newestFirst)
  // A writer that stores lists does so at every change, so its later bases have the same members.
  const current = lists.filter(
    ({ writer, index }) => writer === sources[0]?.writer && index === lists[0]?.index,
  )
  return new Set([...current, ...sources])
}

async function readMembers(
  target: Target,
  source: Source,
  signal: AbortSignal | undefined,
): Promise<ArchivedMember[]> {
  if (source.snapshot !== undefined) {
    const snapshot = await EtcdSnapshot.open(await openObject(target, source.snapshot, { signal }))
    const { members } = await snapshot.cluster()
    return members.map(({ id, name, peerUrls, isLearner }) => ({ id, name, peerUrls, isLearner }))
  }
  const key = memberListKey(source)
  const bytes = await target.get(key, { signal })
  const { members } = openHeader('archiveMembers', { key, bytes }, listSchema)
  return members.map((member) => ({ ...member, id: BigInt(`0x${member.id}`) }))
}

function newestFirst(a: Source, b: Source): number {
  return b.index - a.index
}
