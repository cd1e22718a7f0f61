import { connectFrom } from 'metastore-server/client'
import { z } from 'zod'
import { logJson as log } from './log.js'
import { Environment } from './settings.js'
import { runShop } from './shop.js'

const variables = z
  .object({
    SHOP_ENV: Environment,
    HOST: z.string().default('127.0.0.1'),
    PORT: z.coerce.number().default(8080),
    CACHE_DIRECTORY: z.string().optional(),
    BAKE_TIME_MS: z.coerce.number().optional(),
  })
  .parse(process.env)

const shutdown = new AbortController()
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => shutdown.abort())

await using client = connectFrom(process.env)
await runShop(client, {
  environment: variables.SHOP_ENV,
  host: variables.HOST,
  port: variables.PORT,
  cacheDirectory: variables.CACHE_DIRECTORY,
  bakeTimeMs: variables.BAKE_TIME_MS,
  log,
  signal: shutdown.signal,
  onListening: (url) => log('listening', { url }),
})
