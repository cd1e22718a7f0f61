import type { CallContext } from '../../../net/rpc/call-context.js'
import { type ResponseSink, type Route, stream } from '../../../net/rpc/method.js'
import {
  ServerReflectionV1alphaService,
  ServerReflectionV1Service,
} from '../../../wire/generated/services.js'
import { reflectionV1 } from '../../../wire/index.js'
import { PacedSink } from '../call-options.js'

type Request = reflectionV1.ServerReflectionRequest
type Response = reflectionV1.ServerReflectionResponse

/** grpc.reflection v1 and v1alpha, which differ only in name. */
export function reflectionRoutes(serviceNames: readonly string[]): Route[] {
  const names = [...serviceNames, ...ownNames].sort()
  const reflect = async (
    requests: AsyncIterable<Request>,
    sink: ResponseSink<Response>,
    context: CallContext,
  ): Promise<void> => {
    const { responseTo } = await import('./reflection-responses.js')
    const paced = new PacedSink(sink, context.signal)
    for await (const request of requests) {
      const body = responseTo(request, names)
      paced.send(
        reflectionV1.ServerReflectionResponse.create({
          validHost: request.host,
          originalRequest: request,
          ...body,
        }),
      )
      await paced.ready()
    }
  }
  return [
    stream(ServerReflectionV1Service.serverReflectionInfo, reflect),
    stream(ServerReflectionV1alphaService.serverReflectionInfo, reflect),
  ]
}

const ownNames = ['grpc.reflection.v1.ServerReflection', 'grpc.reflection.v1alpha.ServerReflection']
