import { beforeAll, describe } from 'vitest'
import { testSharedStreamCases } from '../client/transport/shared-stream-cases.js'
import { startGrpcProxy } from '../support/grpc-proxy.js'
import { startEtcd } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { startSubject } from './subject.js'

describe.each(['etcd', 'etcd grpc-proxy'])('shared streams with %s', (name) => {
  let endpoint: string

  beforeAll(async () => {
    const folder = await temporaryFolder('client-streams')
    const dataDirectory = `${folder.path}/data`
    const server = await (name === 'etcd'
      ? startEtcd({ dataDirectory })
      : startSubject('memory', dataDirectory))
    const proxy = name === 'etcd' ? undefined : await startGrpcProxy([server.endpoint], folder.path)
    endpoint = (proxy ?? server).endpoint
    return async () => {
      for (const each of [proxy, server, folder]) await each?.[Symbol.asyncDispose]()
    }
  })

  testSharedStreamCases(() => endpoint)
})
