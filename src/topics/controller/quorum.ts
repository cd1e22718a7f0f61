import { messageOf } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import type { Clock } from '../../base/time/clock.js'
import { DescribeQuorumResponse, type ReplicaStatus } from '../../wire/index.js'
import { type AdmittedOptions, isDenial } from './access.js'
import type { LocalBroker } from './local-broker.js'
import { allHostsOf, type TopicMetadata } from './metadata/metadata-schema.js'
import { within } from './within.js'

const timeoutMs = 2_000

/** Collects the Raft status of a topic's partitions from all its brokers. */
export async function describeQuorum(
  topic: TopicMetadata,
  broker: LocalBroker,
  clock: Clock,
  options: AdmittedOptions,
): Promise<DescribeQuorumResponse> {
  const replicas: ReplicaStatus[] = []
  const failures: string[] = []
  const asked = allHostsOf(topic).map(async (id) => {
    const fail = (why: string) => failures.push(`broker ${toHexId(id)}: ${why}`)
    if (!broker.reaches(id)) return fail('unreachable')
    const quorum = { topicId: topic.id, revision: topic.modRevision }
    return within(clock, timeoutMs, options.signal, async (signal) => {
      const request = { quorum, topic: topic.name, admission: options.admission }
      const response = await broker.ask(id, request, signal)
      replicas.push(...DescribeQuorumResponse.decode(response).replicas)
    }).then(
      (isDone) => isDone || fail('request timed out'),
      (error: unknown) => {
        if (isDenial(error)) throw error
        return fail(messageOf(error))
      },
    )
  })
  await Promise.all(asked)
  replicas.sort((left, right) => left.partition - right.partition)
  return DescribeQuorumResponse.create({ replicas, failures })
}
