// Runs the service as staging, against an in-memory metastore in the same process.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { Metastore } from 'metastore-server'

await using server = await Metastore.create({
  seed: { 'shop/secrets/staging/signingKey': 'only-for-development' },
})
process.env.ETCDCTL_ENDPOINTS = String(server.endpoints)
process.env.SHOP_ENV = 'staging'
// A shell that was set up for a real cluster may have its credentials.
for (const name of ['CACERT', 'CERT', 'KEY', 'USER', 'PASSWORD']) {
  delete process.env[`ETCDCTL_${name}`]
}

await promisify(execFile)('sh', ['scripts/deploy.sh', '--no-wait'])
console.log(`To deploy settings.yaml again: ETCDCTL_ENDPOINTS=${server.endpoints} npm run deploy`)
await import('../src/main.js')
