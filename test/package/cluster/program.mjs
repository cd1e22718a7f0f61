// Embeds a member, and runs the commands on stdin. The test takes member.mjs from the embedding guide.
import { appendFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import { startMember } from './member.mjs'

const [name, folder] = process.argv.slice(2)
const server = await startMember(name, folder)
const { topics } = server.client.json()
const batchSize = 20
let isProducing = true

const commands = {
  create: () => topics.create('orders', { partitions: 3, replicas: 1 }),
  alter: () => topics.alter('orders', { replicas: 3 }),
  async produce() {
    const producer = topics.producer('orders')
    for (let id = 0; isProducing; id++) {
      await producer.send(id, { key: String(id) })
      appendFileSync('sent', `${id}\n`)
      await pause(10)
    }
    // Fills the consumer's last batch in whichever partition it reads last.
    const padding = Array.from({ length: 20 * batchSize }, (_, key) =>
      producer.send(-1, { key: String(key) }),
    )
    await Promise.all(padding)
    await producer.close()
  },
  finish() {
    isProducing = false
  },
  async consume({ crashes = false } = {}) {
    const consumer = topics.consumer('orders', { name: 'billing', autoCommit: false })
    const batch = []
    let written = 0
    for await (const record of consumer) {
      batch.push(record)
      if (crashes && written === 2 && batch.length === batchSize / 2) break
      if (batch.length < batchSize) continue
      appendFileSync('processed', batch.map(({ value }) => `${value}\n`).join(''))
      await consumer.commit(batch.splice(0))
      written++
    }
  },
  abandonBatch: () => commands.consume({ crashes: true }),
  async awaitCopies() {
    while (!(await hasThreeCopies())) await pause(100)
  },
}

async function hasThreeCopies() {
  const { partitions } = await topics.describe('orders')
  return partitions.every(
    (each) => each.replicas.length === 3 && !each.movingTo && !each.isUnderReplicated,
  )
}

createInterface({ input: process.stdin }).on('line', async (command) => {
  await commands[command]()
  console.log(`done: ${command}`)
})
console.log(`serving as ${server.store.getRaftStatus().nodeId}`)
