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
const { heapMebibytes, youngMebibytes, roomBytes }: ThreadMemory = workerData
const limitBytes = (heapMebibytes + youngMebibytes) * 1024 * 1024
/** Flags such as `--max-old-space-size` override a thread's limits. V8 then lets garbage pile up. */
const isLimitIgnored = getHeapStatistics().heap_size_limit > limitBytes
let isUsed = false
let shortage: Shortage | undefined

function reserve(bytes: number): void {
  if (bytes > roomBytes) shortage = 'too-large'
  else if (isUsed && isLimitIgnored && getHeapStatistics().used_heap_size + bytes > limitBytes)
    shortage = 'heap-full'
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
