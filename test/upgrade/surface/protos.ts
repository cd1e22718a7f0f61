import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import protobuf from 'protobufjs'

/** Lists the gRPC methods, and the fields and enum values with their numbers. */
export function protoItems(checkout: string): string[] {
  const folder = join(checkout, 'proto')
  const root = new protobuf.Root()
  for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.proto')) continue
    protobuf.parse(readFileSync(join(folder, file), 'utf8'), root, { keepCase: true })
  }
  return [...itemsOf(root)]
}

function* itemsOf(node: protobuf.ReflectionObject): Generator<string> {
  const name = node.fullName.slice(1)
  if (node instanceof protobuf.Type) {
    for (const { name: field, id, repeated, type } of node.fieldsArray) {
      yield `field ${name}.${field} = ${id} ${repeated ? 'repeated ' : ''}${type}`
    }
  }
  if (node instanceof protobuf.Enum) {
    for (const [value, id] of Object.entries(node.values)) yield `enum ${name}.${value} = ${id}`
  }
  if (node instanceof protobuf.Service) {
    for (const method of node.methodsArray) {
      const request = `${method.requestStream ? 'stream ' : ''}${method.requestType}`
      const response = `${method.responseStream ? 'stream ' : ''}${method.responseType}`
      yield `rpc ${name}/${method.name}(${request}) ${response}`
    }
  }
  if (node instanceof protobuf.Namespace) for (const each of node.nestedArray) yield* itemsOf(each)
}
