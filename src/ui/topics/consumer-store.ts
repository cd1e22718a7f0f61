import type { LagSource } from '../../domain/keys/consumer-lag.js'
import { searchRangesOf } from '../../domain/keys/search-ranges.js'
import { fromBase64, toBase64 } from '../base/bytes.js'
import type { KeyValue } from '../base/messages.js'
import { CallError, type Server } from '../base/server.js'
import { readKey } from '../keys/key-store.js'
import { readReadable } from '../users/user-store.js'
import { describeTopic, readLeaders } from './topic-store.js'

/** `signal` cancels the search, which can take long in a large store. */
export function lagSourceOf(server: Server, name: string, signal: AbortSignal): LagSource {
  return {
    async search(text, { start, end = '' }) {
      const request = { text: toBase64(text), start: toBase64(start), end: toBase64(end) }
      const { kvs = [], next_after } = await server.call<{ kvs?: KeyValue[]; next_after?: string }>(
        'metastore/keys/search',
        request,
        signal,
      )
      return { keys: kvs.map(({ key }) => fromBase64(key)), nextAfter: fromBase64(next_after) }
    },
    isDenial: (error) => error instanceof CallError && error.isForbidden,
    readableRanges: async () => searchRangesOf(await readReadable(server, server.user ?? '')),
    readValue: async (key) => (await readKey(server, key)).value,
    async readTopic() {
      const topic = await describeTopic(server, name)
      const replicas = (await readLeaders(server, name)).map((leader) => ({
        partition: leader.partition ?? 0,
        state: 'leader',
        term: Number(leader.term ?? 0),
        firstOffset: Number(leader.first_offset ?? 0),
        endOffset: Number(leader.end_offset ?? 0),
      }))
      return {
        topicId: Number(topic.topic_id),
        partitionCount: topic.partition_count ?? 0,
        replicas,
      }
    },
  }
}
