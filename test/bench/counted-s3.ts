import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { bucket, startSeaweed } from '../s3/seaweed.js'
import { s3Variables } from '../support/s3-variables.js'

/** S3 prices requests by these kinds. A deletion is free, and a HEAD costs as much as a GET. */
export const requestKinds = ['PUT', 'LIST', 'GET'] as const

function kindOf(method: string, path: string): string {
  if (path.includes('list-type=')) return 'LIST'
  return { POST: 'PUT', HEAD: 'GET' }[method] ?? method
}

/** Starts SeaweedFS behind a proxy that counts requests. Until it is disposed, new servers inherit its `AWS_*` variables. */
export async function startCountedS3() {
  const seaweed = await startSeaweed()
  const requests: string[] = []
  const proxy = createServer((incoming, outgoing) => {
    const { method, url: path, headers } = incoming
    requests.push(kindOf(method, path))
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
    /** Returns the kind of each request since the previous call. */
    takeRequests: () => requests.splice(0),
    async [Symbol.asyncDispose]() {
      for (const name of Object.keys(variables)) delete process.env[name]
      Object.assign(process.env, original)
      proxy.close().closeAllConnections()
      await seaweed[Symbol.asyncDispose]()
    },
  }
}
