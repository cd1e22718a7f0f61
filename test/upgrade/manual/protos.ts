import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import protobuf from 'protobufjs'

/**
 * The fields of the messages that metastore's own routes take and return, for which the manual refers
 * to `proto/`. The comparison with etcd covers etcd's messages.
 */
export function protoNames(checkout: string): [string, string[]][] {
  const folder = join(checkout, 'proto')
  const root = new protobuf.Root()
  for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.proto')) continue
    protobuf.parse(readFileSync(join(folder, file), 'utf8'), root, { keepCase: true })
  }
  const types = new Set(
    ['Admin', 'History', 'Keys', 'Topics']
      .flatMap((service) => root.lookupService(`metastore.v1.${service}`).methodsArray)
      .map((method) => method.resolve() as protobuf.Method)
      .flatMap((method) => [method.resolvedRequestType, method.resolvedResponseType]),
  )
  for (const type of types) {
    for (const field of type.fieldsArray) {
      const { resolvedType } = field.resolve() as protobuf.Field
      if (resolvedType instanceof protobuf.Type) types.add(resolvedType)
    }
  }
  return [...types]
    .filter(({ fullName, fieldsArray }) => fullName.startsWith('.metastore.') && fieldsArray.length)
    .map(({ name, fields }) => [`message ${name}`, Object.keys(fields)])
}
