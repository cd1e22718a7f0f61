import { quote } from '../../../base/encoding/quoting.js'
import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import { checkTopic, isCompleteAssignment, readConfig } from '../../../topics/controller/index.js'
import { ClusterService, TopicsService } from '../../../wire/generated/services.js'
import type { Partition, Topic, TopicConfig } from '../../../wire/index.js'
import type { Preview } from '../../output/dry-run.js'
import { counted } from '../../output/printing.js'
import { isLost, isWaiting } from './topic-reader.js'

/** Describes what the topic commands would do. It only reads. */
export class TopicPreview {
  readonly #call: RemoteStore['call']
  readonly #topic: Topic

  /** @throws MetastoreError `topic-not-found` */
  static async read(call: RemoteStore['call'], name: string): Promise<TopicPreview> {
    const { topic } = await call(TopicsService.describeTopic, { name, linearizable: true })
    invariant(topic !== undefined, 'a description has its topic')
    return new TopicPreview(call, topic)
  }

  private constructor(call: RemoteStore['call'], topic: Topic) {
    this.#call = call
    this.#topic = topic
  }

  delete(): Preview {
    const { name, partitionCount } = this.#topic
    return {
      action: `delete topic ${name} with ${counted(partitionCount, 'partition')} and all its records`,
      fields: { name, partitionsDeleted: partitionCount },
    }
  }

  /** A count of 0 keeps the partitions. */
  alter(count: number, settings: readonly TopicConfig[], replicas: number | undefined): Preview {
    const { name, partitionCount, replicationFactor, config } = this.#topic
    const changes = settings.map((setting) => ({
      name: setting.name,
      before: Number(config.find((each) => each.name === setting.name)?.value ?? -1),
      after: readConfig(setting.name, setting.value) ?? -1,
    }))
    if (count > 0) {
      checkTopic({ name, partitions: count, replicationFactor })
      if (count < partitionCount) throw this.#invalid('the partition count cannot be reduced')
      changes.push({ name: 'partitions', before: partitionCount, after: count })
    }
    if (replicas !== undefined) {
      changes.push({ name: 'replicas', before: replicationFactor, after: replicas })
    }
    const texts = changes.map((each) => `${each.name} from ${each.before} to ${each.after}`)
    return { action: `change topic ${name}: ${texts.join(', ')}`, fields: { name, changes } }
  }

  append(partition: number, count: number): Preview {
    return this.#about(partition, `append ${counted(count, 'record')} to`, { count })
  }

  /** Without brokers, the reassignment is canceled. */
  async reassign(partition: number, brokers: readonly string[]): Promise<Preview> {
    const known = await this.#call(TopicsService.listBrokers, { linearizable: true })
    const unknown = brokers.find((name) => !known.brokers.some((each) => each.name === name))
    if (unknown !== undefined) throw this.#invalid(`unknown broker ${quote(unknown)}`)
    const { replicationFactor } = this.#topic
    const { members } = await this.#call(ClusterService.memberList, {})
    const voters = members.filter(({ isLearner }) => !isLearner).length
    if (brokers.length > 0 && !isCompleteAssignment(brokers, replicationFactor, voters)) {
      throw this.#invalid(
        `a partition needs exactly ${counted(Math.min(replicationFactor, voters), 'distinct broker')}`,
      )
    }
    const verb =
      brokers.length > 0 ? `assign ${brokers.join(', ')} to` : 'cancel any reassignment of'
    return this.#about(partition, verb, { brokers })
  }

  elect(): Preview {
    const { name } = this.#topic
    const partitions = this.#topic.partitions
      .filter(({ replicas: [first], leaderId }) => first?.isOnline && first.brokerId !== leaderId)
      .map(({ partition }) => partition)
    return {
      action: `change the leader of ${counted(partitions.length, 'partition')} of topic ${name}`,
      fields: { name, partitions },
    }
  }

  acceptLoss(partition: number): Preview {
    const found = this.#partition(partition)
    if (!isLost(found) && !isWaiting(found))
      throw this.#invalid(`partition ${partition} is not lost`)
    return this.#about(partition, 'accept data loss in', {})
  }

  #about(index: number, verb: string, fields: object): Preview {
    const { name } = this.#topic
    const { partition } = this.#partition(index)
    return {
      action: `${verb} partition ${partition} of topic ${name}`,
      fields: { name, partition, ...fields },
    }
  }

  #partition(index: number): Partition {
    const found = this.#topic.partitions.find(({ partition }) => partition === index)
    if (found === undefined) throw this.#invalid(`partition ${index} does not exist`)
    return found
  }

  #invalid(problem: string): MetastoreError {
    return new MetastoreError('invalid-topic', `topic ${this.#topic.name}: ${problem}`)
  }
}
