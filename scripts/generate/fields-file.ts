import protobuf from 'protobufjs'
import { fieldKind, messageOf, propertyName } from './field-kind.js'
import { camelCase, enumName, fullName } from './names.js'
import type { ProtoFile } from './proto-files.js'
import { generatedNotice, importLines } from './text.js'

/** Requests that programs pass to the store directly, bypassing wire decoding. */
const requests: ReadonlySet<string> = new Set([
  'etcdserverpb.RangeRequest',
  'etcdserverpb.PutRequest',
  'etcdserverpb.DeleteRangeRequest',
  'etcdserverpb.TxnRequest',
  'etcdserverpb.CompactionRequest',
  'etcdserverpb.AlarmRequest',
  'etcdserverpb.DowngradeRequest',
  'etcdserverpb.HashKVRequest',
  'etcdserverpb.LeaseGrantRequest',
  'etcdserverpb.LeaseRevokeRequest',
  'etcdserverpb.LeaseKeepAliveRequest',
  'etcdserverpb.LeaseTimeToLiveRequest',
  'etcdserverpb.WatchCreateRequest',
  'metastore.v1.ChangesRequest',
  'metastore.v1.DiffRequest',
  'metastore.v1.KeyInfoRequest',
  'metastore.v1.ListHistoryRequest',
  'metastore.v1.ResolveTimeRequest',
  'metastore.v1.RollbackRequest',
])

/**
 * Generates the module that describes the field types of these requests and their nested messages.
 */
export function fieldsFile(files: readonly ProtoFile[]): string {
  const types = files.flatMap((file) => file.types)
  const described = new Set(types.filter((type) => requests.has(fullName(type))))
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
  return `${generatedNotice}\n${[...imports, ...modules.flat()].join('\n')}\n\n${tables.join('\n\n')}\n`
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
