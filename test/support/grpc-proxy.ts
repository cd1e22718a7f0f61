import { freePort } from '../../src/embed/testing/free-ports.js'
import { StartedProcess } from './started-process.js'

/** Starts `etcd grpc-proxy` in front of `members`. */
export async function startGrpcProxy(members: readonly string[], folder: string) {
  const endpoint = `127.0.0.1:${await freePort()}`
  const started = await StartedProcess.start({
    command: 'etcd',
    args: [
      'grpc-proxy',
      'start',
      `--endpoints=${members}`,
      `--listen-addr=${endpoint}`,
      `--advertise-client-url=${endpoint}`,
      `--data-dir=${folder}/grpc-proxy`,
    ],
    readyText: 'listening for gRPC proxy client requests',
  })
  return { endpoint, [Symbol.asyncDispose]: () => started[Symbol.asyncDispose]() }
}
