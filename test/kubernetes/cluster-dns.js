// Preloaded into the pods' processes in place of a cluster's DNS: every Service and pod name is this
// machine, and no query leaves it. Keeping the names lets TLS check them against the certificates.
import dns from 'node:dns/promises'
import { syncBuiltinESMExports } from 'node:module'
import { isIP } from 'node:net'

async function resolve(name) {
  if (name.endsWith('.svc')) return ['127.0.0.1']
  throw Object.assign(new Error(`${name} is not in the cluster`), { code: 'ENOTFOUND' })
}

dns.Resolver.prototype.resolve4 = resolve
dns.Resolver.prototype.resolve6 = async () => []
dns.lookup = async (name) =>
  (isIP(name) ? [name] : await resolve(name)).map((address) => ({ address, family: isIP(address) }))
syncBuiltinESMExports()
