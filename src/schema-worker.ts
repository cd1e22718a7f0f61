/** The script of the threads that check settings against stored schemas: see `schema/check-thread.ts`. */
import { parentPort } from 'node:worker_threads'
import { invariant, type MetastoreError } from './base/errors/errors.js'
import type { SchemaCheck } from './domain/rules/schema-checker.js'
import type { WorkerMessage } from './schema/check-thread.js'
import { inlineChecker } from './schema/inline-checker.js'

invariant(parentPort !== null, 'this script runs in a worker thread')
const port = parentPort
const send = (message: WorkerMessage): void => port.postMessage(message)
const checker = inlineChecker()

port.on('message', (request: SchemaCheck) => {
  send({ kind: 'started', cpu: process.threadCpuUsage() })
  checker.check(request).then(
    (verdict) => send({ kind: 'verdict', verdict }),
    ({ code, message }: MetastoreError) => send({ kind: 'error', code, message }),
  )
})
