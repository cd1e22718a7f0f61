import { readFileSync } from 'node:fs'
import { Etcd3 } from 'etcd3'
import { type Access, leaseTtlSeconds, type StartBystander, serverName } from './bystander.js'

/** The etcd3 package with its default retries and circuit breakers. */
export function connectEtcd3(access: Access): Etcd3 {
  return new Etcd3({
    hosts: [...access.urls],
    grpcOptions: serverName,
    credentials: {
      rootCertificate: readFileSync(access.ca),
      certChain: readFileSync(access.cert),
      privateKey: readFileSync(access.key),
    },
  })
}

export const startEtcd3: StartBystander = async (access, key, { onEvent, onFailure }) => {
  const client = connectEtcd3(access)
  const lease = client.lease(leaseTtlSeconds).on('lost', onFailure)
  const watcher = await client.watch().key(key).create()
  watcher.on('put', ({ value }) => onEvent(value.toString())).on('error', onFailure)
  return {
    put: async (value) => (await lease.put(key).value(value)).header.member_id,
    openWatch: async () => (await client.watch().key(key).create()).cancel(),
    async [Symbol.asyncDispose]() {
      lease.release()
      await watcher.cancel()
      client.close()
    },
  }
}
