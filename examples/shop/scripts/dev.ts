// Runs the service as staging, against an in-memory metastore in the same process.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { Metastore } from 'metastore-server'

await using server = await Metastore.create({
  seed: { 'shop/secrets/staging/signingKey': 'only-for-development' },
})

// This shell may have been set up for a real cluster.
for (const name of Object.keys(process.env)) {
  if (name.startsWith('ETCDCTL_')) delete process.env[name]
}
process.env.ETCDCTL_ENDPOINTS = String(server.endpoints)
process.env.SHOP_ENV = 'staging'
process.env.BAKE_TIME_MS = '100'

const run = promisify(execFile)
await run('sh', ['scripts/deploy.sh', '--no-wait'])
await run('metastore', ['schema', 'set', 'shop/settings/', 'settings.schema.json'])
console.log(`To deploy settings.yaml again: ETCDCTL_ENDPOINTS=${server.endpoints} npm run deploy`)
await import('../src/main.js')
