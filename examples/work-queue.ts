// A queue whose workers claim jobs with leased keys. See "Work queue" in docs/guides/client.md.

import { setTimeout } from 'node:timers/promises'
import { connectFrom, isTemporaryError, type Lease, MetastoreError } from 'metastore-server/client'

await using client = connectFrom(process.env)
const queue = client.namespace('mail-queue/')

type Handler = (job: string, signal: AbortSignal) => Promise<void>

async function runWorker(handle: Handler, stop: AbortSignal) {
  while (!stop.aborted) {
    let lease: Lease | undefined
    try {
      lease = await client.lease({ ttlSeconds: 10, signal: stop })
      await takeJobs(handle, lease, stop)
    } catch (error) {
      const isLost =
        lease?.lost.aborted || (error instanceof MetastoreError && error.code === 'lease-not-found')
      if (!isLost && !isTemporaryError(error)) throw error
      await setTimeout(500) // then start again with a new lease
    } finally {
      await lease?.revoke() // releases the claim of an unfinished job
    }
  }
}

async function takeJobs(handle: Handler, lease: Lease, stop: AbortSignal) {
  const signal = AbortSignal.any([stop, lease.lost])
  await using keys = await queue.live('', { signal })
  let wake = () => {}
  keys.on('change', () => wake())
  signal.addEventListener('abort', () => wake())
  while (!signal.aborted) {
    const changed = new Promise<void>((resolve) => {
      wake = resolve
    })
    for (const key of [...keys.keys()].sort()) {
      if (signal.aborted) return
      if (!key.startsWith('jobs/') || keys.has(`claims/${key}`)) continue
      const job = await queue.transact(async (tx) => {
        const job = await tx.get(key)
        if (job === undefined || (await tx.get(`claims/${key}`)) !== undefined) return undefined
        tx.put(`claims/${key}`, String(lease.id), { lease })
        return job
      })
      if (job === undefined) continue
      let hasFailed = false
      await handle(job, lease.lost).catch((error) => {
        if (lease.lost.aborted || isTemporaryError(error)) throw error
        console.error(key, error)
        hasFailed = true
      })
      await queue.transact(async (tx) => {
        if ((await tx.get(`claims/${key}`)) !== String(lease.id)) return // the claim has expired
        if (hasFailed) tx.put(`failed/${key}`, job)
        tx.delete(key)
        tx.delete(`claims/${key}`)
      })
    }
    await changed // a new job, an expired claim, or the end
  }
}

const sent: string[] = []
const stop = new AbortController()
async function send(job: string) {
  if (sent.push(job) === 3) stop.abort()
}
const workers = [runWorker(send, stop.signal), runWorker(send, stop.signal)]
for (const to of ['ada', 'bob', 'eve'])
  await queue.put(`jobs/${Date.now()}-${crypto.randomUUID()}`, to)
await Promise.all(workers)
console.log(sent.sort().join(' ')) // => ada bob eve
