// Jobs on three members with TLS and a login.
import { generateKeyPairSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { SignJWT } from 'jose'
import { AuthService, UsersService } from '../../../../src/wire/generated/services.js'
import {
  type ChangeUserRequest,
  Claim,
  Permission,
  PermissionType,
  TokenBinding,
} from '../../../../src/wire/index.js'
import { login } from '../cluster.js'
import type { Job, JobGroup, Task } from '../job.js'
import { each, rangeOf } from '../requests.js'
import type { Rpc } from '../rpc.js'
import { readJobs } from './reads.js'
import { writeJobs } from './writes.js'

const issuer = 'https://ci.example'
const audience = 'bench'
const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const binding = TokenBinding.create({
  issuer,
  claims: [Claim.create({ name: 'sub', value: 'job' })],
})
const token = await new SignJWT({ iss: issuer, aud: audience, sub: 'job' })
  .setExpirationTime('1d')
  .setProtectedHeader({ alg: 'ES256' })
  .sign(privateKey)

const named = (name: string) => `cluster: ${name}`
/** These also run on one member. Single requests take longer here, so there are fewer. */
const sizes = { puts: 50, gets: 50, 'one get': 100, list: 1000, 'puts with 10 watchers': 20 }
const everyday = [...writeJobs, ...readJobs]
  .filter(({ name }) => name in sizes)
  .map((job) => ({ ...job, name: named(job.name), size: sizes[job.name] }))

const changeUser = (rpc: Rpc, change: Partial<ChangeUserRequest>) =>
  rpc.call(UsersService.change, change)
const makeOwner = ({ admin, prefix }: Task) =>
  changeUser(admin, { name: login.name, own: [prefix] })
const loggingIn = { size: 10, returns: ({ entries }) => entries.map(() => 'true') }
const logIn = (rpc: Rpc, { entries }: Task, user: typeof login) =>
  each(entries, async () => `${(await rpc.call(AuthService.authenticate, user)).token !== ''}`)

const accessJobs: readonly Job[] = [
  {
    name: named('password logins'),
    ...loggingIn,
    baseline: 'etcd',
    rpc: (rpc, task) => logIn(rpc, task, login),
  },
  {
    name: named('token logins'),
    ...loggingIn,
    baseline: named('puts'),
    prepare: ({ admin, prefix }) =>
      changeUser(admin, { name: `${prefix}ci`, create: true, binding }),
    rpc: (rpc, task) => logIn(rpc, task, { name: `${task.prefix}ci`, password: token }),
  },
  {
    name: named('an owner adds and removes users'),
    // After 30 changes, a team is limited to one per second.
    size: 1,
    operations: (size) => 2 * size,
    baseline: named('puts'),
    prepare: makeOwner,
    async rpc(rpc, { entries, prefix, admin }) {
      const nameOf = (index: number) => `${prefix}user${index}`
      const grant = [Permission.create({ permType: PermissionType.READ, ...rangeOf(prefix) })]
      const count = async () => {
        const { users } = await admin.call(AuthService.userList)
        return `${users.filter((name) => name.startsWith(prefix)).length}`
      }
      await each(entries, (_, index) =>
        changeUser(rpc, { name: nameOf(index), create: true, binding, grant }),
      )
      const added = await count()
      await each(entries, (_, index) => changeUser(rpc, { name: nameOf(index), remove: true }))
      return [added, await count()]
    },
    returns: ({ size }) => [`${size}`, '0'],
  },
]

export const clusterJobs: JobGroup = {
  isCluster: true,
  flags(folder) {
    const keys = join(folder, 'keys.json')
    writeFileSync(keys, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }))
    return [`--login-issuer=issuer=${issuer},audience=${audience},jwks-file=${keys}`]
  },
  jobs: [...everyday, ...accessJobs],
}
