import { type ByteString, fromByteString, toByteString } from '../../../base/encoding/bytes.js'
import { hasCode } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import {
  type ConsumerLag,
  type LagSource,
  lagNote,
  readConsumerLags,
} from '../../../domain/keys/consumer-lag.js'
import { type SearchRange, searchRangesOf } from '../../../domain/keys/search-ranges.js'
import {
  AdminService,
  AuthService,
  KeysService,
  KvService,
  TopicsService,
} from '../../../wire/generated/services.js'
import { PermissionType, Topic } from '../../../wire/index.js'
import { formatTable } from '../../output/printing.js'

type Call = RemoteStore['call']

interface ConsumersReport {
  readonly json: readonly object[]
  readonly lines: readonly string[]
  readonly isRestricted: boolean
}

/** Returns the output of `topic consumers`. */
export async function reportConsumers(call: Call, topic: string): Promise<ConsumersReport> {
  // A mistyped name should fail before all keys are searched.
  await call(TopicsService.describeTopic, { name: topic, linearizable: true })
  const { consumers, isRestricted } = await readConsumerLags(sourceOf(call, topic), topic)
  const json = consumers.map((each) => ({
    ...each,
    namespace: textOf(each.namespace),
    name: textOf(each.name),
  }))
  const header = ['CONSUMER', 'NAMESPACE', 'PARTITION', 'OFFSET', 'END', 'LAG', 'NOTE']
  const rows = json.flatMap(rowsOf)
  const lines = rows.length === 0 ? ['no named consumers found'] : formatTable([header, ...rows])
  return { json, lines, isRestricted }
}

function rowsOf({ name, namespace, partitions }: ConsumerLag): (string | number | undefined)[][] {
  return partitions.map((each) => {
    const { partition, offset, endOffset, lag } = each
    return [name, namespace, partition, offset, endOffset, lag, lagNote(each)]
  })
}

function textOf(bytes: ByteString): string {
  return fromByteString(bytes).toString()
}

function sourceOf(call: Call, name: string): LagSource {
  return {
    async search(text, { start, end = '' }) {
      const range = { start: fromByteString(start), end: fromByteString(end) }
      const { kvs, nextAfter } = await call(KeysService.search, {
        text: Buffer.from(text),
        ...range,
      })
      return { keys: kvs.map(({ key }) => toByteString(key)), nextAfter: toByteString(nextAfter) }
    },
    isDenial: (error) => hasCode(error, 'permission-denied'),
    readableRanges: () => readableRanges(call),
    async readValue(key) {
      const [found] = (await call(KvService.range, { key: fromByteString(key) })).kvs
      return found === undefined ? '' : toByteString(found.value)
    },
    async readTopic() {
      const { topic } = await call(TopicsService.describeTopic, { name, linearizable: true })
      const { topicId, partitionCount } = topic ?? Topic.create({})
      const { replicas } = await call(TopicsService.describeQuorum, { name })
      return { topicId, partitionCount, replicas }
    },
  }
}

async function readableRanges(call: Call): Promise<SearchRange[]> {
  const { user } = await call(AdminService.whoAmI, {})
  const { roles } = await call(AuthService.userGet, { name: user })
  const granted = await Promise.all(roles.map((role) => call(AuthService.roleGet, { role })))
  return searchRangesOf(
    granted
      .flatMap(({ perm }) => perm)
      .filter(({ permType }) => permType !== PermissionType.WRITE)
      .map(({ key, rangeEnd }) => ({ key: toByteString(key), end: toByteString(rangeEnd) })),
  )
}
