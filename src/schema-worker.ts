/** The script of the threads that check settings against stored schemas: see `schema/check-thread.ts`. */
import { getHeapStatistics } from 'node:v8'
import { parentPort, workerData } from 'node:worker_threads'
import { invariant, type MetastoreError } from './base/errors/errors.js'
import type { Shortage, WorkerMessage, WorkerRequest } from './schema/check-thread.js'
import { inlineChecker } from './schema/inline-checker.js'
import type { ThreadMemory } from './schema/thread-memory.js'

invariant(parentPort !== null, 'this script runs in a worker thread')
const port = parentPort
const send = (message: WorkerMessage): void => port.postMessage(message)
const { limitBytes, roomBytes }: ThreadMemory = workerData
let isUsed = false
let shortage: Shortage | undefined

/** V8 does not know the limit, so the garbage of earlier checks can pile up until a restart. */
function reserve(bytes: number): void {
  if (bytes > roomBytes) shortage = 'too-large'
  else if (isUsed && getHeapStatistics().used_heap_size + bytes > limitBytes) shortage = 'heap-full'
  if (shortage !== undefined) throw new Error(shortage)
}

const checker = inlineChecker({ capacityBytes: roomBytes, reserve })

port.on('message', async (request: WorkerRequest) => {
  const cpu = process.threadCpuUsage()
  send({ kind: 'started', cpu })
  const checking = 'baseId' in request ? checker.recheck(request) : checker.check(request)
  const outcome = await checking.then(
    (verdict) => ({ kind: 'verdict', verdict }) as const,
    ({ code, message }: MetastoreError) =>
      shortage === undefined ? ({ kind: 'error', code, message } as const) : { kind: shortage },
  )
  isUsed = true
  shortage = undefined
  send({ ...outcome, cpu: process.threadCpuUsage(cpu) })
})
