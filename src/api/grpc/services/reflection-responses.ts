import { clearField, clone, type DescFile, toBinary } from '@bufbuild/protobuf'
import { FieldDescriptorProtoSchema, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { excerpt } from '../../../base/encoding/quoting.js'
import type { reflectionV1 } from '../../../wire/index.js'
import { registry } from '../../../wire/registry.js'
import { statusNumbers } from '../error-mapping.js'

type ResponseBody = Partial<reflectionV1.ServerReflectionResponse>

/** Encoded once, because a large file takes milliseconds and reflection needs no login. */
const encodedFiles = new Map<DescFile, Buffer>()

export function responseTo(
  request: reflectionV1.ServerReflectionRequest,
  serviceNames: readonly string[],
): ResponseBody {
  if (request.listServices !== undefined) {
    return { listServicesResponse: { service: serviceNames.map((name) => ({ name })) } }
  }
  if (request.fileByFilename !== undefined) {
    return filesOr(
      registry.getFile(request.fileByFilename),
      `file ${excerpt(request.fileByFilename)}`,
    )
  }
  if (request.fileContainingSymbol !== undefined) {
    const symbol = request.fileContainingSymbol
    return filesOr(fileOfSymbol(symbol), `symbol ${excerpt(symbol)}`)
  }
  if (request.fileContainingExtension !== undefined) {
    const { containingType, extensionNumber } = request.fileContainingExtension
    return notFound(`extension ${extensionNumber} of ${excerpt(containingType)}`)
  }
  if (request.allExtensionNumbersOfType !== undefined) {
    const name = request.allExtensionNumbersOfType
    if (registry.getMessage(name) === undefined) return notFound(`message ${excerpt(name)}`)
    return { allExtensionNumbersResponse: { baseTypeName: name, extensionNumber: [] } }
  }
  return failure(statusNumbers.InvalidArgument, 'empty reflection request')
}

/** `symbol` is the fully qualified name of a service, method, message, enum, field or oneof. */
function fileOfSymbol(symbol: string): DescFile | undefined {
  const type = registry.get(symbol)
  if (type !== undefined) return type.file
  const dot = symbol.lastIndexOf('.')
  const parent = registry.get(symbol.slice(0, dot))
  const isNamed = ({ name }: { name: string }): boolean => name === symbol.slice(dot + 1)
  if (parent?.kind === 'service' && parent.methods.some(isNamed)) return parent.file
  if (parent?.kind !== 'message') return undefined
  return [...parent.fields, ...parent.proto.oneofDecl].some(isNamed) ? parent.file : undefined
}

/** Responds with the file, followed by its transitive dependencies. */
function filesOr(file: DescFile | undefined, what: string): ResponseBody {
  if (file === undefined) return notFound(what)
  const files = new Set([file])
  for (const { dependencies } of files) {
    for (const dependency of dependencies) files.add(dependency)
  }
  return { fileDescriptorResponse: { fileDescriptorProto: [...files].map(encode) } }
}

function encode(file: DescFile): Buffer {
  return encodedFiles.getOrInsertComputed(file, () => {
    const proto = clone(FileDescriptorProtoSchema, file.proto)
    // Reflection has never sent JSON names, and they could change the field names that a client prints.
    for (const field of proto.messageType.flatMap((message) => message.field)) {
      clearField(field, FieldDescriptorProtoSchema.field.jsonName)
    }
    return Buffer.from(toBinary(FileDescriptorProtoSchema, proto))
  })
}

function notFound(what: string): ResponseBody {
  return failure(statusNumbers.NotFound, `${what} not found`)
}

function failure(errorCode: number, errorMessage: string): ResponseBody {
  return { errorResponse: { errorCode, errorMessage } }
}
