import { excerpt, quote } from '../../base/encoding/quoting.js'
import { invariant } from '../../base/errors/errors.js'
import { type CallStatus, statusCodes } from './call-context.js'
import type { ServedMethod } from './method.js'

/** Looks up routes by path. */
export class RouteTable<Route extends ServedMethod = ServedMethod> {
  readonly #routes = new Map<string, Route>()
  readonly #services = new Set<string>()

  constructor(routes: Iterable<Route>) {
    for (const route of routes) {
      const { path } = route.method
      invariant(!this.#routes.has(path), `duplicate route for ${path}`)
      this.#routes.set(path, route)
      this.#services.add(path.slice(1, path.lastIndexOf('/')))
    }
  }

  get(path: string): Route | undefined {
    return this.#routes.get(path)
  }

  all(): Iterable<Route> {
    return this.#routes.values()
  }

  /**
   * Returns the status for an unknown path. The messages match grpc-go, because clients compare
   * them.
   */
  statusOfUnknown(path: string): CallStatus {
    const slash = path.lastIndexOf('/')
    if (slash < 1 || !path.startsWith('/')) {
      return unimplemented(`malformed method name: ${quote(path)}`)
    }
    const service = path.slice(1, slash)
    const method = path.slice(slash + 1)
    return this.#services.has(service)
      ? unimplemented(`unknown method ${excerpt(method)} for service ${service}`)
      : unimplemented(`unknown service ${excerpt(service)}`)
  }
}

function unimplemented(message: string): CallStatus {
  return { code: statusCodes.unimplemented, message }
}
