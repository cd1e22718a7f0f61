// An application that blocks its event loop. It needs its own process, because the servers share the
// harness's. It prints one line for each violation.
import { readSync, writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect, isTemporaryError } from '../../src/client.js'
import { backlogSize, ttlSeconds } from './plan.js'
import { applicationBugs, replacing } from './planted-bugs.js'

const { role, endpoints, login, hasTopics, revision, bug } = JSON.parse(process.argv[2])
const workMs = 10
/** Far more than the client's time budget allows. A slow machine only lowers the count. */
const maxItemsPerTurn = backlogSize / 4

function print(line: string): void {
  writeSync(1, `${line}\n`)
}

async function persist<T>(request: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await request()
    } catch (error) {
      if (!isTemporaryError(error) && error.code !== 'session-expired') throw error
      await sleep(100)
    }
  }
}

/** Blocks until the harness has taken one lock after its expiry, and deleted the key of the other. */
async function pauseWithLocks(client: Client): Promise<void> {
  const deleted = await persist(() => client.lock('paused/deleted', { ttlSeconds: 600 }))
  const expired = await persist(() => client.lock('paused/expired', { ttlSeconds }))
  const { lost } = expired
  print('ready')
  readSync(0, Buffer.alloc(1))
  if (!lost.aborted) print('violation: a paused holder believes that it still has its lock')
  const writes = Object.entries({ expired, deleted }).map(([name, ifHeld]) =>
    client.put('paused/value', name, { ifHeld }).then(
      () => print(`violation: a paused holder wrote under its ${name} lock`),
      () => {},
    ),
  )
  await Promise.all(writes)
}

async function workOffBacklogs(client: Client): Promise<void> {
  print('ready')
  const loops = {
    watch: () => client.watch('backlog/', { from: revision }),
    scan: () => client.scan('backlog/'),
    ...(hasTopics && { consumer: () => client.topics.consumer('backlog') }),
  }
  for (const [name, open] of Object.entries(loops)) {
    const longest = await persist(() => longestRunOf(open())).catch((error) => {
      if (error.code !== 'compacted') throw error
      return 0
    })
    if (longest > maxItemsPerTurn) {
      print(`violation: a busy ${name} starved the event loop for ${longest} items`)
    }
  }
}

/** Returns the most items that were delivered without a turn of the event loop. */
async function longestRunOf(items: AsyncIterable<unknown>): Promise<number> {
  let total = 0
  let run = 0
  let longest = 0
  for await (const _ of items) {
    if (run++ === 0) setImmediate(() => (run = 0))
    longest = Math.max(longest, run)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, workMs)
    if (++total === backlogSize) break
  }
  return longest
}

const real = connect(endpoints, login)
const client = bug === undefined ? real : replacing(real, applicationBugs[bug].methods(real))
await (role === 'paused' ? pauseWithLocks : workOffBacklogs)(client)
await real.close()
