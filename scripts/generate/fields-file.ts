import protobuf from 'protobufjs'
import { methodRows } from '../../src/wire/methods.js'
import { fieldKind, messageOf, propertyName } from './field-kind.js'
import { camelCase, enumName, fullName } from './names.js'
import type { ProtoFile } from './proto-files.js'
import { fitted, generatedNotice, importLines, indented, unionType } from './text.js'

/** The argument of an embedded watch stream's `create`, which is only a part of its RPC's request. */
const watchCreateRequest = 'etcdserverpb.WatchCreateRequest'

/**
 * Generates the module that lists the methods of the embedded store. It describes the field types of
 * their requests, which bypass wire decoding, and of the nested messages.
 */
export function fieldsFile(files: readonly ProtoFile[]): string {
  const types = files.flatMap((file) => file.types)
  const embedded = embeddedMethods(files)
  const isRequest = (type: protobuf.Type): boolean =>
    fullName(type) === watchCreateRequest || embedded.some(({ request }) => request === type)
  const described = new Set(types.filter(isRequest))
  // Iterating over a Set also visits the elements added during the loop.
  for (const type of described) {
    for (const field of type.fieldsArray) {
      const inner = messageOf(field)
      if (inner !== undefined) described.add(inner)
    }
  }
  const enums = new Set([...described].flatMap((type) => type.fieldsArray.map(enumOf)))
  const modules = files.map((file) => {
    const codecs = file.types.filter((type) => described.has(type)).map(({ name }) => name)
    const valueTables = file.enums.filter((declared) => enums.has(declared)).map(enumName)
    return importLines([...codecs, ...valueTables], `./${file.moduleName}.js`)
  })
  const imports = [...importLines(['MessageFields'], '../message-fields.js', 'import type')]
  const tables = [...described].map((type) => tableLines(type).join('\n'))
  for (const owner of new Set(embedded.map(({ owner }) => owner))) {
    const methods = embedded.filter((method) => method.owner === owner)
    const entries = methods.map(({ entry }) => entry)
    // Written out, because the API reference is generated without a type checker.
    const names = methods.map(({ name }) => `'${name}'`)
    tables.push(unionType(`${owner.charAt(0).toUpperCase()}${owner.slice(1)}Method`, names))
    tables.push([`export const ${owner}Methods = {`, ...entries, '} as const'].join('\n'))
  }
  return `${generatedNotice}\n${[...imports, ...modules.flat()].join('\n')}\n\n${tables.join('\n\n')}\n`
}

interface EmbeddedMethod {
  /** `store`, or the property of the store that has the method. */
  readonly owner: string
  readonly name: string
  /** Its entry in the owner's table. */
  readonly entry: string
  /** Undefined if it takes something else. */
  readonly request: protobuf.Type | undefined
}

function embeddedMethods(files: readonly ProtoFile[]): EmbeddedMethod[] {
  return files
    .flatMap(({ services }) => services)
    .flatMap((service) =>
      service.methodsArray.flatMap((method) => {
        const path = `/${fullName(service)}/${method.name}`
        const { embedded, takes } = methodRows.get(path) ?? {}
        const [name, owner = 'store'] = embedded?.split('.').reverse() ?? []
        if (name === undefined || method.resolvedRequestType === null) return []
        const request = takes === undefined ? method.resolvedRequestType : undefined
        const parts = [
          `name: '${embedded}'`,
          `path: '${path}'`,
          `takes: ${request === undefined ? `'${takes}'` : tableName(request)}`,
          ...(method.responseStream && !method.requestStream ? ['isStream: true'] : []),
        ]
        const [first, ...rest] = fitted(`  ${name}: {`, parts, '},', ' ')
        return [{ owner, name, entry: [first, ...indented(rest)].join('\n'), request }]
      }),
    )
}

function tableLines(type: protobuf.Type): string[] {
  return [
    `export const ${tableName(type)}: MessageFields<${type.name}> = {`,
    `  codec: ${type.name},`,
    '  fields: {',
    ...type.fieldsArray.map((field) => `    ${propertyName(field)}: ${fieldText(field)},`),
    '  },',
    '}',
  ]
}

function fieldText(field: protobuf.Field): string {
  const parts = [
    typeText(field),
    ...(field.repeated ? ['isList: true'] : []),
    ...(field.partOf === null ? [] : [`oneof: '${camelCase(field.partOf.name)}'`]),
  ]
  return `{ ${parts.join(', ')} }`
}

function typeText(field: protobuf.Field): string {
  const inner = messageOf(field)
  if (inner !== undefined) return `type: 'message', of: () => ${tableName(inner)}`
  const declared = enumOf(field)
  if (declared !== undefined) return `type: 'enum', values: ${enumName(declared)}`
  return `type: '${fieldKind(field).read}'`
}

function enumOf(field: protobuf.Field): protobuf.Enum | undefined {
  return field.resolvedType instanceof protobuf.Enum ? field.resolvedType : undefined
}

function tableName(type: protobuf.Type): string {
  return `${type.name.charAt(0).toLowerCase()}${type.name.slice(1)}Fields`
}
