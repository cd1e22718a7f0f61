import { TopicsService } from '../../../../src/wire/generated/services.js'
import { chunks, valuesOf } from '../inputs.js'
import { library } from '../interfaces.js'
import type { Job, Task } from '../job.js'
import { batchLength, each, pages, take } from '../requests.js'
import type { Rpc } from '../rpc.js'
import { reading, valuesIn } from './reads.js'
import { transactions } from './writes.js'

const topicOf = ({ prefix }: Task) => prefix.slice(0, -1)
const appending = {
  size: 1000,
  baseline: transactions.name,
  prepare: (task: Task) => createTopic(task, 1),
  returns: ({ size }) => [`${size}`],
}

export const topicJobs: readonly Job[] = [
  {
    name: 'append records',
    ...appending,
    rpc: append,
    client: produce,
    async command(run, task) {
      const input = `${valuesOf(task.entries).join('\n')}\n`
      const lines = await run(['topic', 'append', topicOf(task)], { input })
      return [`${Number(/\d+$/.exec(lines.at(-1))) + 1}`]
    },
  },
  {
    name: 'append to 30 partitions',
    ...appending,
    baseline: 'append records',
    prepare: (task) => createTopic(task, 30),
    client: produce,
  },
  {
    name: 'read records',
    ...reading,
    baseline: 'list',
    async prepare(task) {
      await createTopic(task, 1)
      await append(task.admin, task)
    },
    async rpc(rpc, task) {
      const responses = await pages(
        (fields) => rpc.call(TopicsService.read, fields),
        { topic: topicOf(task) },
        ({ nextOffset, endOffset }) => nextOffset < endOffset && { offset: nextOffset },
      )
      return responses.flatMap(({ records }) => records)
    },
    client: async (client, task) =>
      valuesIn(await take(client.topics.consumer(topicOf(task)), task.size)),
    command: (run, task) => run(['topic', 'read', topicOf(task)]),
  },
  {
    name: 'create partitions',
    size: 5,
    async client(client, task) {
      const topic = await client.topics.create(topicOf(task), { partitions: task.size })
      task.resources.defer(() => client.topics.delete(topicOf(task)))
      return [`${topic.partitions.length}`]
    },
    returns: ({ size }) => [`${size}`],
  },
]

/** The topic is deleted afterwards, because its idle partitions would be charged to later jobs. */
async function createTopic(task: Task, partitions: number): Promise<void> {
  const { topics } = task.resources.use(library.connect(task.endpoint))
  await topics.create(topicOf(task), { partitions })
  task.resources.defer(() => topics.delete(topicOf(task)))
}

/** Returns the end offset. */
async function append(rpc: Rpc, task: Task): Promise<string[]> {
  const ends = await each(chunks(valuesOf(task.entries), batchLength), async (values) => {
    const records = values.map((value) => Buffer.from(value))
    const { baseOffset } = await rpc.call(TopicsService.append, { topic: topicOf(task), records })
    return baseOffset + records.length
  })
  return [`${Math.max(...ends)}`]
}

/** Returns the sum of the partitions' end offsets. */
async function produce(client, task: Task): Promise<string[]> {
  await using producer = client.topics.producer(topicOf(task))
  const sent = task.entries.map(([key, value]) => producer.send(value, { key }))
  const ends = new Map<number, number>()
  for (const { partition, offset } of await Promise.all(sent)) ends.set(partition, offset + 1)
  return [`${ends.values().reduce((sum, end) => sum + end)}`]
}
