import { type Runtime, Session } from 'node:inspector'

/** Whether `root` references any of `sought`, through properties, `#private` fields, maps or sets. */
export function reachableFrom(root: object, sought: ReadonlySet<unknown>): boolean {
  const seen = new Set<unknown>()
  const open: unknown[] = [root]
  const fields = new PrivateFields()
  try {
    while (open.length > 0) {
      const value = open.pop()
      if (sought.has(value)) return true
      if (typeof value !== 'object' || value === null || seen.has(value)) continue
      seen.add(value)
      if (ArrayBuffer.isView(value)) continue
      open.push(...Object.values(value))
      if (value instanceof Map || value instanceof Set) {
        open.push(...value.keys(), ...value.values())
      } else if (!Array.isArray(value) && Object.getPrototypeOf(value) !== Object.prototype) {
        open.push(...fields.of(value))
      }
    }
    return false
  } finally {
    fields.close()
  }
}

/** Reads `#private` fields with an in-process inspector session, which responds synchronously. */
class PrivateFields {
  readonly #session = new Session()
  /** Passes objects to and from the inspector. */
  readonly #box: { object?: object; values?: unknown[] } = {}
  readonly #boxId: string | undefined

  constructor() {
    this.#session.connect()
    Reflect.set(globalThis, 'privateFieldsBox', this.#box)
    this.#boxId = this.#post('evaluate', { expression: 'privateFieldsBox' }).result.objectId
    Reflect.deleteProperty(globalThis, 'privateFieldsBox')
  }

  /** Returns the objects that the `#private` fields of `object` refer to. */
  of(object: object): unknown[] {
    this.#box.object = object
    const { objectId } = this.#callOnBox('function () { return this.object }', [])
    const { privateProperties = [] } = this.#post('getProperties', {
      objectId,
      ownProperties: true,
    })
    const ids = privateProperties.flatMap(({ value }) => value?.objectId ?? [])
    this.#callOnBox('function (...values) { this.values = values }', ids)
    return this.#box.values ?? []
  }

  close(): void {
    this.#session.disconnect()
  }

  #callOnBox(functionDeclaration: string, ids: readonly string[]): Runtime.RemoteObject {
    const args = ids.map((objectId) => ({ objectId }))
    const call = { objectId: this.#boxId, functionDeclaration, arguments: args }
    return this.#post('callFunctionOn', call).result
  }

  #post(method: string, parameters: object): InspectorResponse {
    let outcome: unknown
    this.#session.post(`Runtime.${method}`, parameters, (error, response) => {
      outcome = error ?? response
    })
    if (outcome instanceof Error) throw outcome
    return outcome as InspectorResponse
  }
}

interface InspectorResponse {
  readonly result: Runtime.RemoteObject
  readonly privateProperties?: readonly { readonly value?: Runtime.RemoteObject }[]
}
