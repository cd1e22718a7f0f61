/** The script of the threads that check settings against stored schemas: see `schema/check-thread.ts`. */
import { parentPort } from 'node:worker_threads'
import { invariant, type MetastoreError } from './base/errors/errors.js'
import type { WorkerMessage, WorkerRequest } from './schema/check-thread.js'
import { inlineChecker } from './schema/inline-checker.js'

invariant(parentPort !== null, 'this script runs in a worker thread')
const port = parentPort
const send = (message: WorkerMessage): void => port.postMessage(message)
const checker = inlineChecker()

port.on('message', (request: WorkerRequest) => {
  send({ kind: 'started', cpu: process.threadCpuUsage() })
  const checking = 'baseId' in request ? checker.recheck(request) : checker.check(request)
  checking.then(
    (verdict) => send({ kind: 'verdict', verdict }),
    ({ code, message }: MetastoreError) => send({ kind: 'error', code, message }),
  )
})
