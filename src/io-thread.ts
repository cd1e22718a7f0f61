/** The script of each I/O thread: see `net/threads/README.md`. */
import { parentPort, workerData } from 'node:worker_threads'
import type { SiteSettings } from './api/http/site.js'
import type { SiteServices } from './api/http/site-member.js'
import { WebServer } from './api/http/web-server.js'
import { invariant } from './base/errors/errors.js'
import { systemClock } from './base/time/clock.js'
import { collectWhenIdle, v8Collector } from './cli/serve/idle-collection.js'
import type { ThreadData } from './net/threads/protocol.js'
import { ThreadServer } from './net/threads/worker/thread-server.js'

invariant(parentPort !== null, 'this script runs in a worker thread')
const data: ThreadData<SiteSettings> = workerData

collectWhenIdle(systemClock, v8Collector)

new ThreadServer<SiteServices>(parentPort, data, (calls, main) => {
  return new WebServer(
    {
      ...data.web,
      logger: { error: (message, fields) => main.tell('logError', message, fields) },
      member: {
        onForbidden: (address) => main.tell('onForbidden', address),
        async serveStatus(responder) {
          const response = await main.ask('status', responder.method, responder.target)
          if (response !== undefined) responder.respond(...response)
          return response !== undefined
        },
      },
    },
    calls,
  )
})
