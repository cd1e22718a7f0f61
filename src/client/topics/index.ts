export type { Consumer, TopicRecord } from './consumer.js'
export type { ConsumerOptions } from './consumer-options.js'
export type { RecordGap } from './partition-reader.js'
export type { RecordPosition } from './partition-writer.js'
export type { Producer, ProducerOptions, SendOptions } from './producer.js'
export {
  type AlterTopicOptions,
  type CreateTopicOptions,
  type PartitionDescription,
  type TopicCallOptions,
  type TopicDescription,
  type TopicSummary,
  Topics,
} from './topics.js'
