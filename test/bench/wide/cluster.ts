// Three members with TLS and authentication.
import { readFile } from 'node:fs/promises'
import { AuthService, MaintenanceService } from '../../../src/wire/generated/services.js'
import { Permission, PermissionType } from '../../../src/wire/index.js'
import type { BenchSubject } from '../bench-subjects.js'
import { startTlsCluster } from '../rows/tls-cluster.js'
import { networkInterfaces, type Site } from './interfaces.js'
import { grpcRpc, type Rpc } from './rpc.js'

/** The user of every interface. It can read and write the tasks' prefixes, and is not root. */
export const login = { name: 'bench', password: 'bench-password' }
const root = { name: 'root', password: 'root-password' }

/** Clients connect to a follower, as two in three do. */
export async function clusterSite(
  subject: BenchSubject,
  folder: string,
  flags: readonly string[],
  resources: AsyncDisposableStack,
): Promise<Site> {
  // At the default cost, a login measures nothing but bcrypt.
  const sharedFlags = [...flags, '--bcrypt-cost=4']
  const cluster = resources.use(await startTlsCluster({ subject, folder }, { sharedFlags }))
  const ca = await readFile(cluster.ca)
  const endpoint = await followerOf(cluster.ports, ca)
  using anonymous = grpcRpc(endpoint, { ca })
  await enableAuth(anonymous)
  const accessOf = async (user: typeof login) => {
    const { token } = await anonymous.call(AuthService.authenticate, user)
    return { ...user, ca, caFile: cluster.ca, token }
  }
  return {
    endpoint,
    pids: cluster.pids,
    admin: resources.use(grpcRpc(endpoint, await accessOf(root))),
    interfaces: networkInterfaces(subject, endpoint, resources, await accessOf(login)),
  }
}

async function followerOf(ports: readonly number[], ca: Buffer): Promise<string> {
  for (const port of ports) {
    const endpoint = `127.0.0.1:${port}`
    using rpc = grpcRpc(endpoint, { ca })
    const { header, leader } = await rpc.call(MaintenanceService.status)
    if (leader !== 0n && leader !== header.memberId) return endpoint
  }
  throw new Error('the cluster has no leader')
}

async function enableAuth(rpc: Rpc): Promise<void> {
  for (const user of [root, login]) {
    await rpc.call(AuthService.userAdd, user)
    await rpc.call(AuthService.roleAdd, { name: user.name })
    await rpc.call(AuthService.userGrantRole, { user: user.name, role: user.name })
  }
  const perm = Permission.create({
    permType: PermissionType.READWRITE,
    key: Buffer.from('task'),
    rangeEnd: Buffer.from('tasl'),
  })
  await rpc.call(AuthService.roleGrantPermission, { name: login.name, perm })
  await rpc.call(AuthService.authEnable)
}
