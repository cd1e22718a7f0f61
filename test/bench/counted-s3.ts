import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { bucket, startSeaweed } from '../s3/seaweed.js'
import { s3Variables } from '../support/s3-variables.js'

/** Starts SeaweedFS behind a proxy that counts requests. Until it is disposed, new servers inherit its `AWS_*` variables. */
export async function startCountedS3() {
  const seaweed = await startSeaweed()
  let requests = 0
  const proxy = createServer((incoming, outgoing) => {
    requests++
    const { method, url: path, headers } = incoming
    const forwarded = request(seaweed.endpoint, { method, path, headers }, (response) => {
      response.pipe(outgoing.writeHead(response.statusCode, response.headers))
    })
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()))
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const variables = s3Variables(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`)
  const original = { ...process.env }
  Object.assign(process.env, variables)
  return {
    url: `s3://${bucket}/bench`,
    requests: () => requests,
    async [Symbol.asyncDispose]() {
      for (const name of Object.keys(variables)) delete process.env[name]
      Object.assign(process.env, original)
      proxy.close().closeAllConnections()
      await seaweed[Symbol.asyncDispose]()
    },
  }
}
