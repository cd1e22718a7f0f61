import { prefixEnd } from '../../base/encoding/byte-string.js'
import { reservedPrefix } from '../../domain/keys/reserved-prefix.js'
import { searchRangesOf } from '../../domain/keys/search-ranges.js'
import { fromBase64, toBase64 } from '../base/bytes.js'
import type { RangeResponse } from '../base/messages.js'
import { CallError, type Server } from '../base/server.js'
import { readReadable } from '../users/user-store.js'
import { describeTopic, type Topic } from './topic-store.js'

const maxTopics = 1000
/** For a user who may not list all topics, each one costs a request. */
const maxDescribedTopics = 50
/** A topic has the permissions of its key in this folder. */
const folder = `${reservedPrefix}topics/`
const folderEnd = prefixEnd(folder) ?? ''

export interface TopicList {
  readonly topics?: readonly Topic[]
  readonly more?: boolean
}

/** Returns the topics that the user may read. @throws CallError, also if a restricted user has none */
export async function readTopics(server: Server): Promise<TopicList> {
  try {
    return await server.call('metastore/topics/list', { limit: maxTopics, linearizable: true })
  } catch (error) {
    const { user } = server
    if (!(error instanceof CallError && error.isForbidden) || user === undefined) throw error
    const names = await readableNames(server, user)
    if (names.length === 0) throw error
    const described = names.slice(0, maxDescribedTopics).map((name) => describeTopic(server, name))
    return { topics: await Promise.all(described), more: names.length > maxDescribedTopics }
  }
}

async function readableNames(server: Server, user: string): Promise<string[]> {
  const names: string[] = []
  for (const { start, end = folderEnd } of searchRangesOf(await readReadable(server, user))) {
    if (start >= folderEnd || end <= folder || names.length > maxDescribedTopics) continue
    const { kvs = [] } = await server.call<RangeResponse>('kv/range', {
      key: toBase64(start.startsWith(folder) ? start : folder),
      range_end: toBase64(end.startsWith(folder) ? end : folderEnd),
      keys_only: true,
      limit: maxDescribedTopics + 1,
    })
    names.push(...kvs.map(({ key }) => fromBase64(key).slice(folder.length)))
  }
  return names
}
